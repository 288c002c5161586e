package io.stave.server.replica;

import io.stave.engine.spi.NonBlockingReads.Decoder;
import io.stave.server.jvm.DaemonThreads;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The threads that read records which are not in the page cache. All may wait for the disk, but only as many copy
 * values as the heap has room for. A thread keeps its permits until its task ends, which includes the callbacks that
 * charge the values to a connection or drop them.
 */
final class ColdReadPool implements Executor, Decoder<Value> {

    /** The number of cold reads in flight per process, which is the queue depth that they give the disk. */
    private static final int THREADS = 32;

    /** With this many cold reads queued, callers read for themselves, which throttles their clients. */
    private static final int MAX_QUEUED = 16_384;

    /** The process's pool. A value may exist twice while it is decoded. */
    static final ColdReadPool SHARED = new ColdReadPool((int) (HeapBudget.COLD_READS.bytes() / Value.CHUNK_LENGTH / 2));

    private final ThreadPoolExecutor threads = new ThreadPoolExecutor(
            THREADS,
            THREADS,
            10,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(MAX_QUEUED),
            DaemonThreads.numbered("stave-cold-read"));

    private final int maxValues;
    private final Semaphore pointReads;

    /** Separate, because a transaction may wait for a commit, and a point read delays the deletion of segments. */
    private final Semaphore transactions;

    /** The permits of the current task; null on other threads. */
    @SuppressWarnings("ThreadLocalUsage") // there is one pool per process
    private final ThreadLocal<Permits> held = new ThreadLocal<>();

    private static final class Permits {
        private @Nullable Semaphore of;
        private int count;
    }

    /** Creates a pool that copies at most {@code maxValues} values at a time for each kind of read. */
    ColdReadPool(int maxValues) {
        this.maxValues = maxValues;
        this.pointReads = new Semaphore(maxValues, true);
        this.transactions = new Semaphore(maxValues, true);
        threads.allowCoreThreadTimeOut(true);
    }

    @Override
    public void execute(Runnable task) {
        threads.execute(() -> {
            Permits own = new Permits();
            held.set(own);
            try {
                task.run();
            } finally {
                if (own.of != null) {
                    own.of.release(own.count);
                }
            }
        });
    }

    /** Called before a transaction reads this many values, whose total size has a limit of its own. */
    void beforeTransaction(int values) {
        acquire(transactions, Math.min(values, maxValues / 2));
    }

    @Override
    public void beforeCopy() {
        acquire(pointReads, 1);
    }

    /** Only the pool's threads wait, and only once per task: waiting while holding permits could deadlock. */
    private void acquire(Semaphore permits, int count) {
        Permits own = held.get();
        if (own != null && own.of == null) {
            permits.acquireUninterruptibly(count);
            own.of = permits;
            own.count = count;
        }
    }

    @Override
    public Value decode(ByteBuffer value, long version) {
        return ValueCodec.decode(value, version);
    }
}
