package io.stave.compare.peer;

import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/** One configuration of a store under test, with its guarantees. */
public interface Peer {
    /** Short and unique, for arguments and files. */
    String name();

    /** The display name. */
    String title();

    /** The store's version. */
    String version();

    /** Each non-default setting, with its reason and a reference to the peer's documentation. */
    List<String> settings();

    /** The durability of a put in a mode, or null if the mode is unsupported. */
    default DurabilityGuarantee promise(Mode mode) {
        return mode == Mode.FORCED ? DurabilityGuarantee.FORCED : DurabilityGuarantee.PROCESS_CRASH;
    }

    /** Whether {@link Store#keys} gives keys in order. */
    default boolean isOrdered() {
        return false;
    }

    /** Whether overwrites cost more once garbage has built up, so that a new store has to be aged first. */
    default boolean needsAging() {
        return true;
    }

    /** Whether every get verifies a checksum over the value it returns. */
    default boolean verifiesOnGet() {
        return false;
    }

    /** The zero-copy variant of get, or "none". Informational only: the benchmarks use copying gets. */
    default String zeroCopyGet() {
        return "none";
    }

    /** The supported bulk write methods, the default first. */
    default List<WriteMethod> ways() {
        return List.of(WriteMethod.PUT);
    }

    /** What the JVM needs to run this peer. */
    default List<String> jvmFlags() {
        return List.of();
    }

    /** The maximum heap size, which is the same for all peers that do not cache on the heap. */
    default String heap() {
        return "512m";
    }

    /** The names of the workloads that this peer is limited to; empty for all. */
    default Set<String> only() {
        return Set.of();
    }

    /** The Java release this peer needs. */
    default int javaRelease() {
        return 17;
    }

    /** Name patterns of the files that only speed up opening, in the order in which an open looks for them. */
    default List<String> shortcuts() {
        return List.of();
    }

    /** Opens or creates a store in an existing directory. */
    Store open(Path directory, Settings settings) throws Exception;

    /** Durably restores the newest backup that {@link Store#backUp} has made into a new directory. */
    default void restore(Path backups, Path directory) throws Exception {
        throw new UnsupportedOperationException();
    }
}
