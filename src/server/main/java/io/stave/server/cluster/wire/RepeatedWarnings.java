package io.stave.server.cluster.wire;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Rate-limits log warnings to one per minute for each subject. The next one that is logged says how many were
 * suppressed. Thread-safe.
 */
public final class RepeatedWarnings {

    private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int MAX_SUBJECTS = 256;

    private record Logged(long nanos, long suppressed) {}

    private final LongSupplier clock;
    private final Map<String, Logged> subjects = new LinkedHashMap<>();

    /** Uses a clock like {@link System#nanoTime}. */
    public RepeatedWarnings(LongSupplier clock) {
        this.clock = clock;
    }

    /** {@return the text to log; null if there was a recent warning about this subject} */
    public synchronized @Nullable String filter(String subject, String message) {
        long now = clock.getAsLong();
        Logged last = subjects.get(subject);
        if (last != null && now - last.nanos < INTERVAL_NANOS) {
            subjects.put(subject, new Logged(last.nanos, last.suppressed + 1));
            return null;
        }
        subjects.put(subject, new Logged(now, 0));
        if (subjects.size() > MAX_SUBJECTS) {
            subjects.remove(subjects.keySet().iterator().next());
        }
        return last == null || last.suppressed == 0
                ? message
                : message + " (" + last.suppressed + " similar warnings were suppressed)";
    }
}
