package io.stave.server.cluster.group;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * For how long a node has not reached a group, through whoever leads it. That is known while somebody wants to know:
 * the group is asked once a second then.
 */
public final class Contact {

    /** After so long a node says that it may soon take hand-offs. */
    private static final long DOUBT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** And after so long it takes them: {@link HandOffWatch} needs the time between. */
    private static final long LOST_NANOS = TimeUnit.SECONDS.toNanos(6);

    /** For so many milliseconds a request waits for who leads, as elections and restarts take some seconds. */
    private static final int PATIENCE_MILLIS = 10_000;

    /** For so many if others have waited in vain. */
    private static final int SHORT_PATIENCE_MILLIS = 2_000;

    private static final long WANTED_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final LongSupplier nanos;
    private final boolean always;
    private volatile long wanted;
    private volatile boolean isWatched;
    private volatile long heard;

    /** When the cluster last went on without lost nodes. */
    private volatile long recovered;

    /**
     * Creates it.
     *
     * @param nanos the monotonic clock
     * @param always whether the group is asked though nobody wants to know
     */
    Contact(LongSupplier nanos, boolean always) {
        this.nanos = nanos;
        this.always = always;
        this.wanted = now() - WANTED_NANOS;
        this.recovered = wanted;
    }

    public long now() {
        return nanos.getAsLong();
    }

    private boolean isWanted() {
        return always || now() - wanted < WANTED_NANOS;
    }

    /** To be called once a second; returns whether the group is to be asked. */
    public boolean isDue() {
        boolean due = isWanted();
        if (due && !isWatched) {
            heard = now(); // What was before is not known.
        }
        isWatched = due;
        return due;
    }

    /** The group has answered what it was asked at this time of {@link #now}. */
    public void heard(long asked) {
        heard = asked;
    }

    /** Has requests wait as if the silence began now. The doubt stays, for nothing was heard. */
    void expectLeader() {
        recovered = now();
    }

    private long silentNanos() {
        return isWatched && isWanted() ? now() - heard : 0;
    }

    /** For how many milliseconds the group has not answered. */
    public long silentMillis() {
        return TimeUnit.NANOSECONDS.toMillis(silentNanos());
    }

    /** For how many milliseconds to wait for an answer: not for long if there has been none for long. */
    public int patienceMillis() {
        long millis = Math.min(silentMillis(), TimeUnit.NANOSECONDS.toMillis(now() - recovered));
        return millis < PATIENCE_MILLIS ? PATIENCE_MILLIS : SHORT_PATIENCE_MILLIS;
    }

    /** Somebody has waited in vain, so that the next ones want to know before. */
    public void missed() {
        wanted = now();
    }

    /** Whether it has been silent so long that this may last. */
    public boolean isInDoubt() {
        return silentNanos() > DOUBT_NANOS;
    }

    /** Whether the group has not answered for longer than an election takes. */
    public boolean isSilent() {
        return silentNanos() > LOST_NANOS;
    }

    /** Whether the group cannot be reached, and is not waited for. */
    public boolean isLost() {
        wanted = now();
        return isSilent() && now() - recovered > LOST_NANOS;
    }
}
