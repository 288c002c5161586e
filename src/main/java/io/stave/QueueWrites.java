package io.stave;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What one attempt of a transaction adds to queues and completes in them. Ids are assigned just before the commit, so
 * transactions that depend on each other add their elements in the order in which they are serialized.
 */
final class QueueWrites {

    /** A lease that the commit ends. */
    interface Completion {

        /** Keeps the element from other consumers, or throws {@link LeaseLostException}. Returns its store key. */
        byte[] pin();

        void unpin(boolean gone);
    }

    private static final class Additions {
        final KeySpace space;
        final QueueState state;
        final List<byte[]> values = new ArrayList<>();
        QueueBacklog.@Nullable Run run;

        Additions(KeySpace space, QueueState state) {
            this.space = space;
            this.state = state;
        }
    }

    private final IdentityHashMap<Object, Additions> byQueue = new IdentityHashMap<>(2);
    private final IdentityHashMap<Completion, Boolean> completed = new IdentityHashMap<>(2);

    // Lists too, because iterating a map allocates, and the end of a commit must work on a full heap.
    private final List<Additions> additions = new ArrayList<>();
    private final List<Completion> completions = new ArrayList<>();
    private int pinned;

    void add(KeySpace space, QueueState state, byte[] value) {
        Additions queue = byQueue.get(state);
        if (queue == null) {
            queue = new Additions(space, state);
            additions.add(queue);
            byQueue.put(state, queue);
        }
        queue.values.add(value);
    }

    void complete(Completion lease) {
        if (completed.put(lease, true) == null) {
            completions.add(lease);
        }
    }

    /** Writes into the transaction. The caller must call {@link #end}, even if this throws. */
    void prepare(Transaction tx) {
        while (pinned < completions.size()) {
            byte[] key = completions.get(pinned).pin();
            pinned++;
            tx.delete(key);
        }
        for (Additions queue : additions) {
            queue.run = queue.state.reserve(queue.values.size(), true);
            long id = queue.run.from;
            for (int i = 0; i < queue.values.size(); i++) {
                tx.put(queue.space.key(Codec.LONG.encode(id + i)), queue.values.get(i));
            }
        }
    }

    void end(boolean committed) {
        for (int i = 0; i < pinned; i++) {
            completions.get(i).unpin(committed);
        }
        for (int i = 0; i < additions.size(); i++) {
            Additions queue = additions.get(i);
            if (queue.run != null) {
                queue.state.publish(queue.run);
            }
        }
    }
}
