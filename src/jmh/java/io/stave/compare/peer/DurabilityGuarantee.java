package io.stave.compare.peer;

/** The durability of an acknowledged put, strongest first. */
public enum DurabilityGuarantee {
    /** Synced to stable storage: survives power loss. */
    FORCED,
    /** Written to the operating system: survives a process crash, but not a machine crash. */
    PROCESS_CRASH,
    /** A process crash may lose the put, or the whole store. */
    NOTHING
}
