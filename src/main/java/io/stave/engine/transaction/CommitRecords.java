package io.stave.engine.transaction;

import io.stave.Durability;
import io.stave.engine.blob.StagedBlobs;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.write.Write;
import io.stave.internal.Bounds;
import io.stave.internal.Constants;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The records of a commit, with its drops first. Each is created on demand, so they are never all on the heap. */
final class CommitRecords extends AbstractList<Write> {

    private final TransactionContext context;
    private final Durability durability;
    private final List<Bounds> dropped;
    private final BufferedWrite[] writes;

    /** The references of the values that have become blobs, by their index in {@link #writes}. */
    private final Map<Integer, ByteBuffer> references = new HashMap<>();

    private final boolean silent;
    private final long now;
    private int bytes;

    /** Writes the blobs. */
    CommitRecords(TransactionContext context, WriteBuffer buffer, StagedBlobs blobs, Durability durability) {
        this.context = context;
        this.durability = durability;
        this.dropped = buffer.dropped();
        this.writes = buffer.all().toArray(new BufferedWrite[0]);
        for (int i = 0; i < writes.length; i++) {
            byte[] value = writes[i].value();
            ByteBuffer reference = value == null ? null : blobs.stage(ByteBuffer.wrap(value));
            if (reference != null) {
                references.put(i, reference);
            }
            bytes += writes[i].bytes();
        }
        for (Bounds range : dropped) {
            bytes += Drop.length(range);
        }
        this.silent = !dropped.isEmpty() && context.drops().admit();
        this.now = context.clock().now();
    }

    int bytes() {
        return bytes;
    }

    @Override
    public int size() {
        return dropped.size() + writes.length;
    }

    @Override
    public Write get(int index) {
        if (index < dropped.size()) {
            return Write.drop(dropped.get(index), silent, durability);
        }
        BufferedWrite write = writes[index - dropped.size()];
        KeyBytes key = KeyBytes.of(write.key());
        Fingerprint fingerprint = context.reads().fingerprint(key);
        byte[] value = write.value();
        if (value == null) {
            return Write.delete(key, fingerprint, Write.Condition.ALWAYS, Constants.NO_VERSION, durability);
        }
        ByteBuffer reference = references.get(index - dropped.size());
        return Write.of(
                key,
                fingerprint,
                ByteBuffer.wrap(value),
                reference,
                context.clock().expiry(write.expiry(), now),
                durability);
    }
}
