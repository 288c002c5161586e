package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;

/**
 * Counts its input under exactly-once, and crashes on request. The record at offset {@code n} counts for the key
 * {@code n % keys}, so it must find the count {@code n / keys} in each store. A lost or an aborted write fails that.
 */
final class CountingApplication extends ContextualProcessor<String, String, Void, Void> {

    private static final String INPUT = "counted";
    private static final int KILLED = 137;
    private static final Duration FOREVER = Duration.ofDays(36_500);

    /** What happens after a given record. */
    enum Fault {
        KILL,
        /** The kill follows as soon as a store has written a part of the transaction. */
        KILL_IN_COMMIT,
        /** Kafka replaces the thread, and the kill follows when the new one has reached the same record. */
        EXCEPTION
    }

    /** {@code timed} adds a window and a session store to the key-value store. */
    record Setup(Path directory, String broker, boolean stave, boolean transactional, boolean timed, int keys) {

        /** Runs the application in another JVM, up to a fault. */
        Report run(Fault fault, long offset, String... jvmOptions) throws Exception {
            List<String> launch = new ArrayList<>(List.of(jvmOptions));
            launch.add(CountingApplication.class.getName());
            Stream.of(directory, broker, stave, transactional, timed, keys, fault, offset)
                    .map(String::valueOf)
                    .forEach(launch::add);
            String output = ChildJvm.current().run(Files.createDirectories(directory), KILLED, launch);
            Matcher report = Pattern.compile("REPORT (\\d+) (\\d+) (\\d+)").matcher(output);
            assertTrue(report.find(), output);
            return new Report(
                    Long.parseLong(report.group(1)), Long.parseLong(report.group(2)), Long.parseLong(report.group(3)));
        }
    }

    /**
     * @param restored the changelog records that all stores have restored
     * @param resumeMillis the time from the creation of {@code KafkaStreams} to the first processed record
     * @param largestTransaction in records; meaningful only for transactional stores
     */
    record Report(long restored, long resumeMillis, long largestTransaction) {}

    private static final AtomicLong RESTORED = new AtomicLong();
    private static Setup setup;
    private static long faultOffset;
    private static long started;
    private static volatile Fault fault;
    private static volatile long resumed;
    private static volatile long largestTransaction;

    private KeyValueStore<String, Long> table;
    private long transaction;

    static void sendInput(String broker, int records) {
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(
                Map.of("bootstrap.servers", broker, "max.in.flight.requests.per.connection", 1),
                new StringSerializer(),
                new StringSerializer())) {
            for (int i = 0; i < records; i++) {
                producer.send(new ProducerRecord<>(INPUT, ""));
            }
        }
    }

    @Override
    public void init(ProcessorContext<Void, Void> context) {
        super.init(context);
        table = context.getStateStore("table");
    }

    @Override
    public void process(Record<String, String> record) {
        resumed = resumed == 0 ? System.nanoTime() : resumed;
        transaction = table.approximateNumUncommittedBytes() == 0 ? 1 : transaction + 1;
        largestTransaction = Math.max(largestTransaction, transaction);
        long offset = context().recordMetadata().orElseThrow().offset();
        count("user-" + offset * 7919 % setup.keys(), offset / setup.keys());
        if (offset == faultOffset) {
            crash();
        }
    }

    private void count(String key, long count) {
        Long expected = count == 0 ? null : count;
        assertEquals(expected, table.get(key), key);
        table.put(key, count + 1);
        if (setup.timed()) {
            WindowStore<String, Long> windows = context().getStateStore("windows");
            assertEquals(expected, windows.fetch(key, 0), key);
            windows.put(key, count + 1, 0);

            SessionStore<String, Long> sessions = context().getStateStore("sessions");
            try (KeyValueIterator<Windowed<String>, Long> found = sessions.fetch(key)) {
                assertEquals(expected, found.hasNext() ? found.next().value : null, key);
                assertFalse(found.hasNext(), key);
            }
            sessions.remove(new Windowed<>(key, new SessionWindow(0, count)));
            sessions.put(new Windowed<>(key, new SessionWindow(0, count + 1)), count + 1);
        }
    }

    private void crash() {
        if (fault == Fault.EXCEPTION) {
            fault = Fault.KILL;
            throw new CancellationException("a planned failure");
        } else if (fault == Fault.KILL) {
            halt();
        }
        List<? extends Metric> written = context().metrics().metrics().values().stream()
                .filter(metric -> metric.metricName().name().equals("stave-bytes-written-total"))
                .toList();
        LongSupplier total = () -> written.stream()
                .mapToLong(metric -> (Long) metric.metricValue())
                .sum();
        long before = total.getAsLong();
        new Thread(() -> {
                    while (total.getAsLong() < before + 1000) { // more than checkpoints
                        LockSupport.parkNanos(50_000);
                    }
                    halt();
                })
                .start();
    }

    /** String concatenation would take long enough to link for a commit to finish. */
    private static void halt() {
        System.out.println(String.join(
                " ",
                "REPORT",
                RESTORED.toString(),
                Long.toString((resumed - started) / 1_000_000),
                Long.toString(largestTransaction)));
        Runtime.getRuntime().halt(KILLED);
    }

    private static Topology topology() {
        KeyValueBytesStoreSupplier table =
                setup.stave() ? StaveStores.persistentKeyValueStore("table") : Stores.persistentKeyValueStore("table");
        Topology topology = new Topology()
                .addSource("source", INPUT)
                .addProcessor("count", CountingApplication::new, "source")
                .addStateStore(Stores.keyValueStoreBuilder(table, Serdes.String(), Serdes.Long()), "count");
        if (setup.timed()) {
            WindowBytesStoreSupplier windows = StaveStores.persistentWindowStore("windows", FOREVER, FOREVER, false);
            SessionBytesStoreSupplier sessions = StaveStores.persistentSessionStore("sessions", FOREVER);
            topology.addStateStore(Stores.windowStoreBuilder(windows, Serdes.String(), Serdes.Long()), "count");
            topology.addStateStore(Stores.sessionStoreBuilder(sessions, Serdes.String(), Serdes.Long()), "count");
        }
        return topology;
    }

    public static void main(String[] args) {
        setup = new Setup(
                Path.of(args[0]),
                args[1],
                Boolean.parseBoolean(args[2]),
                Boolean.parseBoolean(args[3]),
                Boolean.parseBoolean(args[4]),
                Integer.parseInt(args[5]));
        fault = Fault.valueOf(args[6]);
        faultOffset = Long.parseLong(args[7]);
        Properties config = SampleApplication.config(
                setup.directory().getFileName().toString(), setup.directory(), setup.broker(), setup.stave());
        config.put(StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG, setup.transactional());
        config.put(ConsumerConfig.GROUP_INSTANCE_ID_CONFIG, "only"); // rejoins without waiting for a timeout
        started = System.nanoTime();
        KafkaStreams streams = new KafkaStreams(topology(), config);
        streams.setGlobalStateRestoreListener(SampleApplication.restoreCounter(RESTORED));
        streams.setUncaughtExceptionHandler(error -> {
            if (!(error.getCause() instanceof CancellationException)) {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.start();
    }
}
