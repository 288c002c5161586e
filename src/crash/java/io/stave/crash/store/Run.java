package io.stave.crash.store;

import io.stave.Stave;
import io.stave.StoreFailedException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * State shared by the threads of a workload: the store, the stop signal and the channel to the parent process. Each
 * line of standard output starts with a tag:
 *
 * <ul>
 *   <li>{@code OPENING}, {@code OPENED}, {@code READY}, {@code WARMED_UP}, {@code CLOSED}: progress;
 *   <li>{@code STOPPED}: the store has failed and rejects writes (I8);
 *   <li>{@code ERROR}: the store threw, which is allowed only under an I/O fault;
 *   <li>{@code VIOLATION}: an invariant was broken.
 * </ul>
 */
public final class Run {

    static final String OPENING = "OPENING";
    static final String OPENED = "OPENED";
    public static final String READY = "READY";
    public static final String WARMED_UP = "WARMED_UP";
    public static final String STOPPED = "STOPPED";
    public static final String CLOSED = "CLOSED";
    public static final String ERROR = "ERROR";
    public static final String VIOLATION = "VIOLATION";

    /** Enough writes to fill several 64 KiB segments. */
    private static final int WARM_UP_WRITES = 400;

    final Settings settings;
    public final Stave store;

    private final CountDownLatch end = new CountDownLatch(1);
    private final AtomicInteger acknowledged = new AtomicInteger();
    private final AtomicBoolean stopped = new AtomicBoolean();
    private final ConcurrentHashMap<String, Boolean> reportedErrors = new ConcurrentHashMap<>();

    Run(Settings settings, Stave store) {
        this.settings = settings;
        this.store = store;
    }

    boolean ended() {
        return end.getCount() == 0;
    }

    void end() {
        end.countDown();
    }

    void awaitEnd() throws InterruptedException {
        end.await();
    }

    /** Sleeps until the time has elapsed or the workload ends. */
    void pause(long micros) {
        try {
            boolean unused = end.await(micros, TimeUnit.MICROSECONDS);
        } catch (InterruptedException e) {
            end();
        }
    }

    /** Counts an acknowledged write. */
    public void acknowledged() {
        int writes = acknowledged.incrementAndGet();
        Arming.acknowledged(writes);
        if (writes == WARM_UP_WRITES) {
            print(WARMED_UP, WARM_UP_WRITES + " writes");
            ImageSaves.warmedUp();
        }
    }

    /** Reports, once, that the store has failed. */
    void stopped(StoreFailedException e) {
        if (stopped.compareAndSet(false, true)) {
            print(STOPPED, e.getMessage());
        }
    }

    /** Reports an exception, once per place and type. */
    void error(String where, Throwable e) {
        if (reportedErrors.putIfAbsent(where + e.getClass(), true) == null) {
            print(ERROR, where + ' ' + e);
        }
    }

    void violation(String text) {
        print(VIOLATION, text);
    }

    /**
     * The tag to wait for before killing a workload. Odd epochs are guaranteed to have written, however busy the
     * machine is; even ones may die before their first write.
     */
    static String killableAfter(Settings settings) {
        return settings.epoch() % 2 == 1 ? WARMED_UP : READY;
    }

    static void print(String tag, String text) {
        System.out.println(tag + ' ' + text.replace('\n', '|'));
    }
}
