package io.stave.compare.peer;

/** Whether a store fsyncs each put before acknowledging it. */
public enum Mode {
    /** No put waits for the disk. */
    UNFORCED,
    /** Every put is on stable storage when it is acknowledged. */
    FORCED
}
