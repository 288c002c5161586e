package io.stave.compare.work;

import com.squareup.tape2.QueueFile;
import io.stave.Codec;
import io.stave.DurableQueue;
import io.stave.Stave;
import io.stave.compare.result.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One JVM of {@code ./bench collections} for a queue. Threads add elements for some seconds, and then remove them all.
 * Both products make each call durable. The arguments are {@code Stave} or {@code Tape}, a directory and the seconds.
 */
public final class QueueSteps {
    private static final int ELEMENT_BYTES = 100;

    private interface Queue extends AutoCloseable {
        void add(byte[] element) throws IOException;

        /** Reads the first element, and then removes it. Returns null if there is none. */
        byte[] consume() throws IOException;

        @Override
        void close() throws IOException;
    }

    private QueueSteps() {}

    /** Measures one thread, and 64. */
    public static void main(String[] args) throws Exception {
        Signals.own();
        Path directory = Files.createDirectories(Path.of(args[1]));
        Results results = new Results();
        try (Queue queue = args[0].equals("Tape") ? tape(directory) : stave(directory)) {
            for (int threads : new int[] {64, 1, 64}) { // the first pass warms up
                measure(queue, threads, Double.parseDouble(args[2]), results);
            }
        }
        Signals.say(Signals.RESULT + Json.write(results.all(), false));
    }

    private static void measure(Queue queue, int threads, double seconds, Results results) throws Exception {
        AtomicLong ids = new AtomicLong();
        AtomicLong missing = new AtomicLong();
        long start = System.nanoTime();
        inParallel(threads, () -> {
            while (Results.secondsSince(start) < seconds) {
                long id = ids.incrementAndGet();
                missing.addAndGet(id);
                queue.add(ByteBuffer.allocate(ELEMENT_BYTES).putLong(id).array());
            }
            return null;
        });
        results.set("add" + threads, ids.get() / Results.secondsSince(start));
        long filled = System.nanoTime();
        inParallel(threads, () -> {
            for (byte[] element = queue.consume(); element != null; element = queue.consume()) {
                missing.addAndGet(-ByteBuffer.wrap(element).getLong());
            }
            return null;
        });
        results.set("consume" + threads, ids.get() / Results.secondsSince(filled));
        if (missing.get() != 0) {
            throw new WrongResultException("the queue has lost or repeated an element");
        }
    }

    private static void inParallel(int threads, Callable<Void> task) throws Exception {
        ExecutorService pool = Executors.newFixedThreadPool(threads);
        try {
            for (Future<Void> result : pool.invokeAll(Collections.nCopies(threads, task))) {
                result.get();
            }
        } finally {
            pool.shutdown();
        }
    }

    private static Queue stave(Path directory) {
        Stave store = Stave.open(directory);
        DurableQueue<byte[]> queue = store.space("queue").queue(Codec.BYTES);
        return new Queue() {
            @Override
            public void add(byte[] element) {
                queue.add(element);
            }

            @Override
            public byte[] consume() {
                DurableQueue.Lease<byte[]> lease = queue.lease(Duration.ofMinutes(1), Duration.ZERO);
                return lease != null && lease.complete() ? lease.value() : null;
            }

            @Override
            public void close() {
                store.close();
            }
        };
    }

    /** Tape is not thread-safe. By default it overwrites removed elements, which Stave does not. */
    private static Queue tape(Path directory) throws IOException {
        QueueFile file = new QueueFile.Builder(directory.resolve("queue").toFile())
                .zero(false)
                .build();
        return new Queue() {
            @Override
            public synchronized void add(byte[] element) throws IOException {
                file.add(element);
            }

            @Override
            public synchronized byte[] consume() throws IOException {
                byte[] element = file.peek();
                if (element != null) {
                    file.remove();
                }
                return element;
            }

            @Override
            public synchronized void close() throws IOException {
                file.close();
            }
        };
    }
}
