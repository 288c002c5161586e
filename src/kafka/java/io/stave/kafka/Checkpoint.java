package io.stave.kafka;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;

/**
 * What a state store knows about its data. It is one record in the same log as the data. If a write survives a crash,
 * so do all earlier ones, so the offsets are never ahead of the data, without an fsync.
 *
 * <pre>
 * version (1) | layout (UTF) | clean (1) | stream time (8) | offsets | position
 * offsets, position = count (4) | { topic (UTF) | partition (4) | offset (8) }
 * </pre>
 *
 * @param layout the {@link Layout#id()} of the data
 * @param clean whether the data is known to have no write that Kafka has not committed
 * @param streamTime the {@linkplain StreamTime#latest() stream time}, or -1
 * @param offsets the committed changelog offsets
 * @param position the input offsets that the data reflects, for interactive queries
 */
record Checkpoint(
        String layout,
        boolean clean,
        long streamTime,
        Map<TopicPartition, Long> offsets,
        Map<TopicPartition, Long> position) {

    private static final int VERSION = 1;

    static Checkpoint empty(Layout layout) {
        return new Checkpoint(layout.id(), true, -1, Map.of(), Map.of());
    }

    Checkpoint withClean(boolean clean) {
        return new Checkpoint(layout, clean, streamTime, offsets, position);
    }

    /** Whether the store has had a changelog, from which it can be restored. */
    boolean logged() {
        return !offsets.isEmpty();
    }

    /** Written by hand because on Java 17 the generated method leaks the class loader of an undeployed application. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Checkpoint that
                && layout.equals(that.layout)
                && clean == that.clean
                && streamTime == that.streamTime
                && offsets.equals(that.offsets)
                && position.equals(that.position);
    }

    @Override
    public int hashCode() {
        return Objects.hash(layout, clean, streamTime, offsets, position);
    }

    byte[] encode() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeByte(VERSION);
            out.writeUTF(layout);
            out.writeBoolean(clean);
            out.writeLong(streamTime);
            write(out, offsets);
            write(out, position);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    private static void write(DataOutputStream out, Map<TopicPartition, Long> offsets) throws IOException {
        out.writeInt(offsets.size());
        for (Map.Entry<TopicPartition, Long> entry : offsets.entrySet()) {
            out.writeUTF(entry.getKey().topic());
            out.writeInt(entry.getKey().partition());
            out.writeLong(entry.getValue());
        }
    }

    /** Decodes a checkpoint, or throws if it is malformed or a newer release wrote it. */
    static Checkpoint decode(byte[] bytes) throws IOException {
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
        try {
            int version = in.readUnsignedByte();
            if (version != VERSION) {
                throw new IOException("the checkpoint has format version " + version + ", expected " + VERSION);
            }
            return new Checkpoint(in.readUTF(), in.readBoolean(), in.readLong(), read(in), read(in));
        } catch (EOFException e) {
            throw new IOException("the checkpoint is truncated after " + bytes.length + " bytes", e);
        }
    }

    private static Map<TopicPartition, Long> read(DataInputStream in) throws IOException {
        Map<TopicPartition, Long> offsets = new HashMap<>();
        for (int left = in.readInt(); left > 0; left--) {
            offsets.put(new TopicPartition(in.readUTF(), in.readInt()), in.readLong());
        }
        return offsets;
    }
}
