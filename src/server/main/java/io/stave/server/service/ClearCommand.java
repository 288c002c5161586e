package io.stave.server.service;

/**
 * The commands that empty a namespace in one shard of a cluster. Each is alone in its transaction.
 * {@link Result#number()} is the number of times that {@link ReportDeletes} must still follow.
 */
public sealed interface ClearCommand extends Command {

    /** The key prefix of the records that say when each namespace was last dropped, for hand-offs. */
    NamespacedKey DROPS = NamespacedKey.clusterRecord("dropped/");

    /** The record that counts the pages of dropped keys that the change feed has yet to report. */
    NamespacedKey UNREPORTED = NamespacedKey.clusterRecord("unreported");

    /** {@return the key of the record of a namespace's last drop} */
    static NamespacedKey lastDrop(Namespace namespace) {
        return NamespacedKey.clusterRecord("dropped/" + namespace.name());
    }

    @Override
    default NamespacedKey key() {
        return UNREPORTED;
    }

    @Override
    default Result apply(KeyState state) {
        return state.execute(this);
    }

    /**
     * Deletes all keys of a namespace atomically. Yields {@link Result.Status#NOT_DONE} if the caller must delete them
     * in batches instead.
     *
     * @param slots the slots that the shard must own, exactly
     */
    record Clear(Namespace namespace, Slots slots) implements ClearCommand {}

    /** Reports one page of dropped keys to the change feed. */
    record ReportDeletes() implements ClearCommand {}
}
