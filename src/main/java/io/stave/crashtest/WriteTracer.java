package io.stave.crashtest;

import io.stave.Stave;
import io.stave.StaveException;
import io.stave.crashtest.WorkloadJournal.Event;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Follows the workload's writes in a child JVM, called by the rules of {@code trace.btm}. It journals their call sites,
 * and merges between them so that a small workload reaches the faults in rolls, seals and merges.
 */
final class WriteTracer {

    /** The innermost frame is often a shared helper, which does not identify the write. */
    private static final int CALL_SITE_FRAMES = 3;

    private static final ThreadLocal<Boolean> MERGING = ThreadLocal.withInitial(() -> false);

    private static volatile @Nullable WriteTracer installed;

    private final Stave store;
    private final WorkloadJournal journal;

    // Guarded by this.
    private int writes;
    private long nextMerge;

    private WriteTracer(Stave store, WorkloadJournal journal, boolean merges) {
        this.store = store;
        this.journal = journal;
        this.nextMerge = merges ? 1 : Long.MAX_VALUE;
    }

    static void install(Stave store, WorkloadJournal journal, boolean merges) {
        installed = new WriteTracer(store, journal, merges);
    }

    static void writing() {
        WriteTracer tracer = installed;
        if (tracer != null) {
            tracer.journal.add(Event.WRITING, callSite());
        }
    }

    static void wrote() {
        WriteTracer tracer = installed;
        if (tracer != null) {
            tracer.afterWrite(tracer.count(callSite()));
            if (tracer.isMergeDue()) {
                tracer.merge();
            }
        }
    }

    static boolean isMerging() {
        return MERGING.get();
    }

    private synchronized int count(String callSite) {
        journal.add(Event.WROTE, callSite);
        return ++writes;
    }

    /** The injection point of the "after write" rules. */
    void afterWrite(int number) {}

    /** Due after writes 1, 4, 13, 40 and so on, which keeps the total cost linear. */
    private synchronized boolean isMergeDue() {
        if (writes < nextMerge) {
            return false;
        }
        nextMerge = 3L * writes + 1;
        return true;
    }

    private void merge() {
        MERGING.set(true);
        try {
            store.merge();
        } catch (StaveException e) {
            // As with a background merge, the workload notices only if the store has stopped.
            System.out.println("the merge failed: " + e);
        } finally {
            MERGING.remove();
        }
    }

    /** The application's innermost frames, one per line. */
    private static String callSite() {
        return StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
                .walk(frames -> frames.filter(frame -> isApplication(frame.getDeclaringClass()))
                        .limit(CALL_SITE_FRAMES)
                        .map(frame -> "\n\tat " + frame)
                        .collect(Collectors.joining()));
    }

    private static boolean isApplication(Class<?> type) {
        String name = type.getName();
        boolean stave = type.getProtectionDomain().equals(Stave.class.getProtectionDomain())
                || name.startsWith("io.stave.crashtest.");
        return !stave && !type.getModule().isNamed() && !name.startsWith("org.jboss.byteman.");
    }
}
