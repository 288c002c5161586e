package io.stave;

/**
 * Progress callback for {@link Stave#open(java.nio.file.Path, Options)}, to drive a progress bar or a log.
 *
 * <p>Called periodically, and at least once at the end of each phase. Calls never overlap but may come from different
 * threads. The callback blocks recovery, so it should return quickly. If it throws, the open is aborted and the
 * exception propagates to the caller; the store is left as after a crash and can be opened again.
 *
 * @since 0.1
 */
@FunctionalInterface
public interface RecoveryProgress {
    /** The phases of opening a store, in order. Future releases may add phases. */
    enum Phase {
        /** Examines the files left by the previous process, without modifying them. */
        INSPECT,
        /**
         * Loads the keydir from hints, and scans segments that have no valid hint. Copying a keydir image into memory,
         * which happens in the background, is not reported.
         */
        LOAD,
        /** Truncates torn tails, seals unsealed segments and starts a new one. */
        ACT
    }

    /** A callback that does nothing. */
    RecoveryProgress NONE = (phase, doneBytes, totalBytes) -> {};

    /**
     * Reports progress.
     *
     * @param phase the current phase
     * @param doneBytes bytes processed so far in this phase; never decreases within a phase
     * @param totalBytes total bytes to process in this phase, or 0 if there are none
     */
    void progress(Phase phase, long doneBytes, long totalBytes);
}
