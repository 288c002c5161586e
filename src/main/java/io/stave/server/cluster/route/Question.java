package io.stave.server.cluster.route;

import io.stave.server.replica.Replica;
import io.stave.server.replica.ReplicaChanges;
import io.stave.server.replica.ReplicaChanges.Found;
import io.stave.server.replica.ReplicaChanges.Wanted;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Item;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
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
 * What can be asked of a {@link Replica} on another node, beside transactions, and what it answers; each as bytes. The
 * answer may have to wait for the disk.
 *
 * @param <T> the answer
 */
public sealed interface Question<T> {

    /** Finds the answer. */
    T ask(Replica replica);

    /** Likewise; completes when there is an answer, which may be later. */
    default CompletableFuture<T> answer(Replica replica, Executor workers) {
        return CompletableFuture.supplyAsync(() -> ask(replica), workers);
    }

    /** The first byte, which says which question it is. */
    byte kind();

    /** Whether all keys may have to be read for the answer, which takes as long as there are many. */
    default boolean readsAll() {
        return this instanceof Total || this instanceof Namespaces;
    }

    /** Writes what is wanted. */
    void write(DataOutputStream out) throws IOException;

    /** Writes an answer. */
    void writeAnswer(T answer, DataOutputStream out) throws IOException;

    /** Reads what {@link #writeAnswer} has written. */
    T readAnswer(DataInputStream in) throws IOException;

    /** Keys in order, as {@link KeyValueService#list}. */
    record Keys(Slots slots, Namespace namespace, byte[] prefix, byte @Nullable [] after, int limit, boolean values)
            implements Question<Page> {

        @Override
        public Page ask(Replica replica) {
            return replica.list(slots, namespace, prefix, after, limit, values);
        }

        @Override
        public byte kind() {
            return 1;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            Question.write(slots, namespace, out);
            Question.write(prefix, out);
            Question.write(after, out);
            out.writeInt(limit);
            out.writeBoolean(values);
        }

        static Keys read(DataInputStream in) throws IOException {
            Slots slots = Question.slots(in);
            Namespace namespace = Namespace.of(in.readUTF());
            byte[] prefix = Question.present(in);
            return new Keys(slots, namespace, prefix, Question.bytes(in), in.readInt(), in.readBoolean());
        }

        @Override
        public void writeAnswer(Page page, DataOutputStream out) throws IOException {
            out.writeInt(page.items().size());
            for (Item item : page.items()) {
                Question.write(item.key(), out);
                Question.write(item.value(), out);
            }
            Question.write(page.next(), out);
        }

        @Override
        public Page readAnswer(DataInputStream in) throws IOException {
            int count = in.readInt();
            List<Item> items = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                items.add(new Item(Question.present(in), Question.value(in)));
            }
            return new Page(items, Question.bytes(in));
        }
    }

    /** Something about all keys of a namespace that is answered with their number. */
    sealed interface Total extends Question<Long> {

        /** Those of the keys. */
        Slots slots();

        /** That of the keys. */
        Namespace namespace();

        @Override
        default void write(DataOutputStream out) throws IOException {
            Question.write(slots(), namespace(), out);
        }

        @Override
        default void writeAnswer(Long count, DataOutputStream out) throws IOException {
            out.writeLong(count);
        }

        @Override
        default Long readAnswer(DataInputStream in) throws IOException {
            return in.readLong();
        }
    }

    /** How many keys there are, as {@link KeyValueService#count}. */
    record Count(Slots slots, Namespace namespace) implements Total {

        @Override
        public Long ask(Replica replica) {
            return replica.count(slots, namespace);
        }

        @Override
        public byte kind() {
            return 2;
        }

        static Count read(DataInputStream in) throws IOException {
            return new Count(Question.slots(in), Namespace.of(in.readUTF()));
        }
    }

    /** Deletes all keys of a namespace and says how many there were. Nodes of release 0.1 ask so. */
    record Clear(Slots slots, Namespace namespace) implements Total {

        @Override
        public Long ask(Replica replica) {
            return replica.clear(slots, namespace);
        }

        @Override
        public byte kind() {
            return 3;
        }

        static Clear read(DataInputStream in) throws IOException {
            return new Clear(Question.slots(in), Namespace.of(in.readUTF()));
        }
    }

    /** Which namespaces have keys. */
    record Namespaces(Slots slots) implements Question<List<Namespace>> {

        @Override
        public List<Namespace> ask(Replica replica) {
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
            return new Namespaces(Question.slots(in));
        }

        @Override
        public void writeAnswer(List<Namespace> found, DataOutputStream out) throws IOException {
            out.writeInt(found.size());
            for (Namespace namespace : found) {
                out.writeUTF(namespace.name());
            }
        }

        @Override
        public List<Namespace> readAnswer(DataInputStream in) throws IOException {
            List<Namespace> found = new ArrayList<>();
            for (int left = in.readInt(); left > 0; left--) {
                found.add(Namespace.of(in.readUTF()));
            }
            return found;
        }
    }

    /** A piece of a long value, as {@link Download#read}. */
    record Piece(Value value, long position, int length) implements Question<byte[]> {

        @Override
        public byte[] ask(Replica replica) {
            return replica.piece(value, position, length);
        }

        @Override
        public byte kind() {
            return 5;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            Question.write(value, out);
            out.writeLong(position);
            out.writeInt(length);
        }

        static Piece read(DataInputStream in) throws IOException {
            Value value = Question.value(in);
            if (value == null || !value.isLong()) {
                throw new IOException("a piece of no long value");
            }
            return new Piece(value, in.readLong(), Math.min(Value.CHUNK_LENGTH, in.readInt()));
        }

        @Override
        public void writeAnswer(byte[] piece, DataOutputStream out) throws IOException {
            Question.write(piece, out);
        }

        @Override
        public byte[] readAnswer(DataInputStream in) throws IOException {
            return Question.present(in);
        }
    }

    /** What has happened to keys, as {@link ReplicaChanges#find}. */
    record Changes(Wanted wanted) implements Question<Found> {

        @Override
        public Found ask(Replica replica) {
            return answer(replica, Runnable::run).join();
        }

        @Override
        public CompletableFuture<Found> answer(Replica replica, Executor workers) {
            return replica.changes().find(wanted, workers);
        }

        @Override
        public byte kind() {
            return 6;
        }

        @Override
        public void write(DataOutputStream out) throws IOException {
            out.write(wanted.slots().encode());
            Question.write(wanted.prefix(), out);
            out.writeLong(wanted.after());
            out.writeInt(wanted.limit());
            out.writeLong(wanted.waitMillis());
        }

        static Changes read(DataInputStream in) throws IOException {
            return new Changes(
                    new Wanted(Question.slots(in), Question.present(in), in.readLong(), in.readInt(), in.readLong()));
        }

        @Override
        public void writeAnswer(Found found, DataOutputStream out) throws IOException {
            out.writeInt(found.changes().size());
            for (KeyChange change : found.changes()) {
                Question.write(change.key().stored(), out);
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
        public Found readAnswer(DataInputStream in) throws IOException {
            int count = in.readInt();
            List<KeyChange> changes = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                Key key = Key.ofStored(Question.present(in));
                long version = in.readLong();
                changes.add(new KeyChange(key, version, version, in.readBoolean(), in.readLong()));
            }
            return new Found(changes, in.readLong(), in.readLong(), in.readBoolean(), in.readBoolean());
        }
    }

    /** {@return the bytes of this question, for another node} */
    default byte[] encode() {
        return bytes(out -> {
            out.writeByte(kind());
            write(out);
        });
    }

    /** {@return the bytes of an answer} */
    default byte[] encode(T answer) {
        return bytes(out -> writeAnswer(answer, out));
    }

    /**
     * Reads what {@link #encode()} has written.
     *
     * @throws IOException if it is something else, or of a later release
     */
    static Question<?> decode(byte[] encoded) throws IOException {
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded));
        byte kind = in.readByte();
        return switch (kind) {
            case 1 -> Keys.read(in);
            case 2 -> Count.read(in);
            case 3 -> Clear.read(in);
            case 4 -> Namespaces.read(in);
            case 5 -> Piece.read(in);
            case 6 -> Changes.read(in);
            default -> throw new IOException("this release does not know question " + kind);
        };
    }

    /** Writes something to memory, which does not fail. */
    private static byte[] bytes(Writer writer) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            writer.write(out);
        } catch (IOException e) {
            throw new UncheckedIOException("memory does not fail", e);
        }
        return bytes.toByteArray();
    }

    /** Writes something. */
    interface Writer {
        /** Does it. */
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
            throw new IOException("cut off");
        }
        return bytes;
    }

    private static byte[] present(DataInputStream in) throws IOException {
        byte[] bytes = bytes(in);
        if (bytes == null) {
            throw new IOException("something is missing");
        }
        return bytes;
    }

    private static void write(@Nullable Value value, DataOutputStream out) throws IOException {
        if (value == null) {
            write((byte[]) null, out);
            return;
        }
        ByteBuffer stored = ByteBuffer.allocate(StoredForm.MAX_OVERHEAD + value.bytes().length);
        StoredForm.encode(value, value.version(), stored);
        out.writeInt(stored.position());
        out.write(stored.array(), 0, stored.position());
    }

    private static @Nullable Value value(DataInputStream in) throws IOException {
        byte[] stored = bytes(in);
        return stored == null ? null : StoredForm.decode(ByteBuffer.wrap(stored), 0);
    }
}
