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
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.query.Position;

/**
 * What a state store knows about its data. It is one record in the same log as the data. If a write survives a crash,
 * so do all earlier ones, so the offsets are never ahead of the data, without an fsync.
 *
 * <pre>
 * version (1) | layout (UTF) | clean (1) | oldest live time (8) | offsets | position | upgrades | key shape | source
 *             | task closed cleanly (1) | oldest present time (8) | lag offset (8) | lag time (8)
 * offsets, position = count (4) | { topic (UTF) | partition (4) | offset (8) }
 * upgrades          = timestamps since (8) | headers since (8)
 * key shape         = minimum length (4) | last zero (4)
 * source            = topic (UTF) | needs offset file (1)
 * </pre>
 *
 * <p>Version 1, of release 0.6, ends after the position, and has the stream time in place of the oldest live time.
 * Release 0.7 writes version 2 without the source, and ignores it when reading. Releases up to 0.9 do the same with
 * what follows the source.
 *
 * <p>The store's lock guards it.
 */
final class Checkpoint {
    private static final int VERSION = 2;

    /** The {@link Layout#id()} of the data. */
    String layout;

    /** Whether the data is known to have no write that Kafka has not committed. */
    boolean clean = true;

    /** Windows and sessions before this time have expired. */
    long oldestLive;

    /** Expired sessions from this time on have been kept as {@link PendingSessions}. */
    long oldestPresent;

    // A changelog offset that a standby has passed, and the oldest live time there.
    long lagOffset;
    long lagTime;

    /** The committed changelog offsets, including those of earlier changelogs. */
    Map<TopicPartition, Long> offsets = Map.of();

    /** The input offsets that the data reflects, for interactive queries. */
    Map<TopicPartition, Long> position = Map.of();

    Upgrades upgrades = Upgrades.NONE;

    KeyShape keyShape = KeyShape.EMPTY;

    /** The changelog's topic in the last run. Empty if there was none, or it is unknown. */
    String topic = "";

    /**
     * Whether the offsets are valid only while the task has an {@link OffsetFile}. That does not hold for state from
     * Kafka 4.3 or later, or from release 0.7, which may never have had that file.
     */
    boolean needsOffsetFile;

    /** Whether the writes that made the store unclean followed the last commit of a task that then closed cleanly. */
    boolean taskClosedCleanly;

    /** Whether it was read from version 1, so that the key shape is unknown. Not stored. */
    boolean version1;

    Checkpoint(String layout) {
        this.layout = layout;
    }

    void setPosition(Position current) {
        position = new HashMap<>();
        for (String input : current.getTopics()) {
            current.getPartitionPositions(input)
                    .forEach((partition, offset) -> position.put(new TopicPartition(input, partition), offset));
        }
    }

    byte[] encode() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeByte(VERSION);
            out.writeUTF(layout);
            out.writeBoolean(clean);
            out.writeLong(oldestLive);
            write(out, offsets);
            write(out, position);
            out.writeLong(upgrades.timestampsSince());
            out.writeLong(upgrades.headersSince());
            out.writeInt(keyShape.minLength());
            out.writeInt(keyShape.lastZero());
            out.writeUTF(topic);
            out.writeBoolean(needsOffsetFile);
            out.writeBoolean(taskClosedCleanly);
            out.writeLong(oldestPresent);
            out.writeLong(lagOffset);
            out.writeLong(lagTime);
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
    static Checkpoint decode(byte[] bytes, long retention) throws IOException {
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
        try {
            int version = in.readUnsignedByte();
            if (version < 1 || version > VERSION) {
                throw new IOException("the checkpoint has format version " + version + ", expected 1 to " + VERSION);
            }
            Checkpoint checkpoint = new Checkpoint(in.readUTF());
            checkpoint.version1 = version == 1;
            checkpoint.clean = in.readBoolean();
            checkpoint.oldestLive = version == 1 ? StreamTime.oldestAt(in.readLong(), retention) : in.readLong();
            checkpoint.offsets = read(in);
            checkpoint.position = read(in);
            if (version > 1) {
                checkpoint.upgrades = new Upgrades(in.readLong(), in.readLong());
                checkpoint.keyShape = new KeyShape(in.readInt(), in.readInt());
            }
            if (in.available() > 0) {
                checkpoint.topic = in.readUTF();
                checkpoint.needsOffsetFile = in.readBoolean();
            } else {
                checkpoint.offsets.keySet().forEach(changelog -> checkpoint.topic = changelog.topic());
            }
            if (in.available() > 0) {
                checkpoint.taskClosedCleanly = in.readBoolean();
                checkpoint.oldestPresent = in.readLong();
                checkpoint.lagOffset = in.readLong();
                checkpoint.lagTime = in.readLong();
            } else {
                checkpoint.oldestPresent = checkpoint.oldestLive;
            }
            return checkpoint;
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
