package io.stave.server.cluster.route;

import io.stave.server.replica.Replica;
import io.stave.server.replica.ReplicaChanges;
import io.stave.server.replica.ReplicaChanges.Found;
import io.stave.server.replica.ReplicaChanges.Wanted;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * A query to a {@link Replica} that is not a transaction, together with the wire encoding of the query and its result.
 * Executing it may block on disk I/O.
 *
 * @param <T> the result type
 */
public sealed interface ShardQuery<T> {

    /** Executes the query on the calling thread. */
    T execute(Replica replica);

    /** Executes the query asynchronously. */
    default CompletableFuture<T> executeAsync(Replica replica, Executor workers) {
        return CompletableFuture.supplyAsync(() -> execute(replica), workers);
    }

    /** The type tag, which is the first byte of the encoding. */
    byte kind();

    /** Whether the query may read all keys, so that its duration grows with the data. */
    default boolean isFullScan() {
        return this instanceof Total || this instanceof Namespaces;
    }

    /** Encodes the query's parameters. */
    void write(DataOutputStream out) throws IOException;

    /** Encodes a result. */
    void writeResult(T result, DataOutputStream out) throws IOException;

    /** The inverse of {@link #writeResult}. */
    T readResult(DataInputStream in) throws IOException;

    /** Lists keys in order; see {@link KeyValueService#list}. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Keys(Slots slots, Namespace namespace, byte[] prefix, byte @Nullable [] after, int limit, boolean values)
            implements ShardQuery<Page> {

        @Override
        public Page execute(Replica replica) {
            return replica.list(slots, namespace, prefix, after, limit, values);
        }

        @Override
        public byte kind() {
            return 1;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            ShardQuery.write(slots, namespace, out);
            ShardQuery.write(prefix, out);
            ShardQuery.write(after, out);
            out.writeInt(limit);
            out.writeBoolean(values);
        }

        static Keys read(DataInputStream in) throws IOException {
            Slots slots = ShardQuery.slots(in);
            Namespace namespace = Namespace.of(in.readUTF());
            byte[] prefix = ShardQuery.requiredBytes(in);
            return new Keys(slots, namespace, prefix, ShardQuery.bytes(in), in.readInt(), in.readBoolean());
        }

        @Override
        public void writeResult(Page page, DataOutputStream out) throws IOException {
            out.writeInt(page.items().size());
            for (Item item : page.items()) {
                ShardQuery.write(item.key(), out);
                ShardQuery.write(item.value(), out);
            }
            ShardQuery.write(page.next(), out);
        }

        @Override
        public Page readResult(DataInputStream in) throws IOException {
            int count = in.readInt();
            List<Item> items = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                items.add(new Item(ShardQuery.requiredBytes(in), ShardQuery.value(in)));
            }
            return new Page(items, ShardQuery.bytes(in));
        }
    }

    /** An operation on all keys of a namespace that returns their number. */
    sealed interface Total extends ShardQuery<Long> {

        /** The slots to include. */
        Slots slots();

        /** The namespace of the keys. */
        Namespace namespace();

        @Override
        default void write(DataOutputStream out) throws IOException {
            ShardQuery.write(slots(), namespace(), out);
        }

        @Override
        default void writeResult(Long count, DataOutputStream out) throws IOException {
            out.writeLong(count);
        }

        @Override
        default Long readResult(DataInputStream in) throws IOException {
            return in.readLong();
        }
    }

    /** Counts keys; see {@link KeyValueService#count}. */
    record Count(Slots slots, Namespace namespace) implements Total {

        @Override
        public Long execute(Replica replica) {
            return replica.count(slots, namespace);
        }

        @Override
        public byte kind() {
            return 2;
        }

        static Total read(DataInputStream in) throws IOException {
            Count count = new Count(ShardQuery.slots(in), Namespace.of(in.readUTF()));
            return in.read() < 0 ? count : new Estimate(count.slots, count.namespace);
        }
    }

    /** See {@link KeyValueService#estimateCount}. Sent as a {@link Count} plus one byte, which release 0.4 ignores. */
    record Estimate(Slots slots, Namespace namespace) implements Total {
        @Override
        public Long execute(Replica replica) {
            return replica.estimateCount(slots, namespace);
        }

        @Override
        public byte kind() {
            return 2;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            Total.super.write(out);
            out.writeByte(1);
        }
    }

    /** Deletes all keys of a namespace and returns their number. Sent by nodes of release 0.1. */
    record Clear(Slots slots, Namespace namespace) implements Total {

        @Override
        public Long execute(Replica replica) {
            return replica.clear(slots, namespace);
        }

        @Override
        public byte kind() {
            return 3;
        }

        static Clear read(DataInputStream in) throws IOException {
            return new Clear(ShardQuery.slots(in), Namespace.of(in.readUTF()));
        }
    }

    /** Lists the namespaces that have keys. */
    record Namespaces(Slots slots) implements ShardQuery<List<Namespace>> {

        @Override
        public List<Namespace> execute(Replica replica) {
            return replica.namespaces(slots);
        }

        @Override
        public byte kind() {
            return 4;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            out.write(slots.encode());
        }

        static Namespaces read(DataInputStream in) throws IOException {
            return new Namespaces(ShardQuery.slots(in));
        }

        @Override
        public void writeResult(List<Namespace> found, DataOutputStream out) throws IOException {
            out.writeInt(found.size());
            for (Namespace namespace : found) {
                out.writeUTF(namespace.name());
            }
        }

        @Override
        public List<Namespace> readResult(DataInputStream in) throws IOException {
            List<Namespace> found = new ArrayList<>();
            for (int left = in.readInt(); left > 0; left--) {
                found.add(Namespace.of(in.readUTF()));
            }
            return found;
        }
    }

    /** Reads part of a chunked value; see {@link Download#read}. */
    record ReadChunk(Value value, long position, int length) implements ShardQuery<byte[]> {

        @Override
        public byte[] execute(Replica replica) {
            return replica.readChunk(value, position, length);
        }

        @Override
        public byte kind() {
            return 5;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            ShardQuery.write(value, out);
            out.writeLong(position);
            out.writeInt(length);
        }

        static ReadChunk read(DataInputStream in) throws IOException {
            Value value = ShardQuery.value(in);
            if (value == null || !value.isChunked()) {
                throw new IOException("expected a chunked value");
            }
            return new ReadChunk(value, in.readLong(), Math.min(Value.CHUNK_LENGTH, in.readInt()));
        }

        @Override
        public void writeResult(byte[] piece, DataOutputStream out) throws IOException {
            ShardQuery.write(piece, out);
        }

        @Override
        public byte[] readResult(DataInputStream in) throws IOException {
            return ShardQuery.requiredBytes(in);
        }
    }

    /** Reads key changes; see {@link ReplicaChanges#find}. */
    record Changes(Wanted wanted) implements ShardQuery<Found> {

        @Override
        public Found execute(Replica replica) {
            return executeAsync(replica, Runnable::run).join();
        }

        @Override
        public CompletableFuture<Found> executeAsync(Replica replica, Executor workers) {
            return replica.changes().find(wanted, workers);
        }

        @Override
        public byte kind() {
            return 6;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            out.write(wanted.slots().encode());
            ShardQuery.write(wanted.prefix(), out);
            out.writeLong(wanted.after());
            out.writeInt(wanted.limit());
            out.writeLong(wanted.waitMillis());
        }

        static Changes read(DataInputStream in) throws IOException {
            return new Changes(new Wanted(
                    ShardQuery.slots(in), ShardQuery.requiredBytes(in), in.readLong(), in.readInt(), in.readLong()));
        }

        @Override
        public void writeResult(Found found, DataOutputStream out) throws IOException {
            out.writeInt(found.changes().size());
            for (KeyChange change : found.changes()) {
                ShardQuery.write(change.key().stored(), out);
                out.writeLong(change.version());
                out.writeBoolean(change.deleted());
                out.writeLong(change.expiry());
            }
            out.writeLong(found.reached());
            out.writeLong(found.whole());
            out.writeBoolean(found.isKnown());
            out.writeBoolean(found.isMarkDue());
        }

        @Override
        public Found readResult(DataInputStream in) throws IOException {
            int count = in.readInt();
            List<KeyChange> changes = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                NamespacedKey key = NamespacedKey.ofStored(ShardQuery.requiredBytes(in));
                long version = in.readLong();
                changes.add(new KeyChange(key, version, version, in.readBoolean(), in.readLong()));
            }
            return new Found(changes, in.readLong(), in.readLong(), in.readBoolean(), in.readBoolean());
        }
    }

    /** {@return the wire encoding of this query} */
    default byte[] encode() {
        return bytes(out -> {
            out.writeByte(kind());
            write(out);
        });
    }

    /** {@return the wire encoding of a result} */
    default byte[] encode(T result) {
        return bytes(out -> writeResult(result, out));
    }

    /**
     * The inverse of {@link #encode()}.
     *
     * @throws IOException if the query is malformed or from a later release
     */
    static ShardQuery<?> decode(byte[] encoded) throws IOException {
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded));
        byte kind = in.readByte();
        return switch (kind) {
            case 1 -> Keys.read(in);
            case 2 -> Count.read(in);
            case 3 -> Clear.read(in);
            case 4 -> Namespaces.read(in);
            case 5 -> ReadChunk.read(in);
            case 6 -> Changes.read(in);
            default -> throw new IOException("unknown query type " + kind);
        };
    }

    /** Runs a writer against an in-memory buffer. */
    private static byte[] bytes(Writer writer) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            writer.write(out);
        } catch (IOException e) {
            throw new UncheckedIOException("in-memory write failed", e);
        }
        return bytes.toByteArray();
    }

    /** Encodes something into a stream. */
    interface Writer {
        void write(DataOutputStream out) throws IOException;
    }

    private static void write(Slots slots, Namespace namespace, DataOutputStream out) throws IOException {
        out.write(slots.encode());
        out.writeUTF(namespace.name());
    }

    private static Slots slots(DataInputStream in) throws IOException {
        return new Slots(in.readInt(), in.readInt());
    }

    private static void write(byte @Nullable [] bytes, DataOutputStream out) throws IOException {
        out.writeInt(bytes == null ? -1 : bytes.length);
        if (bytes != null) {
            out.write(bytes);
        }
    }

    private static byte @Nullable [] bytes(DataInputStream in) throws IOException {
        int length = in.readInt();
        if (length < 0) {
            return null;
        }
        byte[] bytes = in.readNBytes(length);
        if (bytes.length < length) {
            throw new IOException("truncated field");
        }
        return bytes;
    }

    private static byte[] requiredBytes(DataInputStream in) throws IOException {
        byte[] bytes = bytes(in);
        if (bytes == null) {
            throw new IOException("a required field is missing");
        }
        return bytes;
    }

    private static void write(@Nullable Value value, DataOutputStream out) throws IOException {
        if (value == null) {
            write((byte[]) null, out);
            return;
        }
        ByteBuffer stored = ByteBuffer.allocate(ValueCodec.MAX_OVERHEAD + value.bytes().length);
        ValueCodec.encode(value, value.version(), stored);
        out.writeInt(stored.position());
        out.write(stored.array(), 0, stored.position());
    }

    private static @Nullable Value value(DataInputStream in) throws IOException {
        byte[] stored = bytes(in);
        return stored == null ? null : ValueCodec.decode(ByteBuffer.wrap(stored), 0);
    }
}
