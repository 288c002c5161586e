package io.stave.server.replica.codec;

import io.stave.server.service.ClearCommand;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.AddChunk;
import io.stave.server.service.Command.AddDecimal;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Copy;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.DropChunks;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.PutNew;
import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SetRange;
import io.stave.server.service.Command.SplitShard;
import io.stave.server.service.Condition;
import io.stave.server.service.HandOff;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand;
import io.stave.server.service.HashCommand.AddDecimalToField;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * The encoding of a transaction in a replicated log, big-endian. Future formats will use other numbers, and this one
 * stays readable, because replicas replay their log after every start.
 *
 * <pre>
 * format = 1 (1)
 * time: epoch milliseconds, set by the leader (8)
 * flags (1): 1 all or nothing, 2 idempotency; set by the leader: 4 notes conditions, 8 notes times,
 *   16 counts values once
 * if idempotency: namespace, key, digest (32)
 * requirements: count (4), then for each: key, condition (8)
 * commands: count (4), then for each: kind (1), key, and its other fields in order
 * </pre>
 *
 * <p>A key is its stored bytes with a 2-byte length prefix; all other byte strings have a 4-byte prefix. A condition is
 * encoded as {@link Condition#number}.
 */
public final class TransactionCodec {

    /** Marks conditionally written values as such, for later hand-offs. */
    public static final int NOTES_CONDITIONS = 4;

    /** Records when a key was written or deleted if its value will not show that, for later hand-offs. */
    public static final int NOTES_TIMES = 8;

    /**
     * Counts a repeatedly updated value once towards the transaction's limits, and omits the value from the result of
     * an expiry change. Entries without this flag are accepted and rejected exactly as in release 0.3.0.
     */
    public static final int COUNTS_VALUES_ONCE = 16;

    private static final int LEADER_FLAGS = NOTES_CONDITIONS | NOTES_TIMES | COUNTS_VALUES_ONCE;

    /**
     * A transaction, the time at which the leader appended it to the log, and the flags that the leader set:
     * {@link #NOTES_CONDITIONS}, {@link #NOTES_TIMES}, {@link #COUNTS_VALUES_ONCE}.
     */
    public record Stamped(long time, int notes, ServiceTransaction transaction) {}

    private static final byte FORMAT = 1;
    private static final int TIME_OFFSET = 1;
    private static final int FLAGS_OFFSET = TIME_OFFSET + Long.BYTES;

    private static final int ALL_OR_NOTHING = 1;
    private static final int IDEMPOTENCY = 2;

    private static final int DIGEST_LENGTH = 32;

    private static final byte GET = 1;
    private static final byte PUT = 2;
    private static final byte PUT_NEW = 3;
    private static final byte DELETE = 4;
    private static final byte SET_EXPIRY = 5;
    private static final byte ADD = 6;
    private static final byte ADD_DECIMAL = 7;
    private static final byte APPEND = 8;
    private static final byte SET_RANGE = 9;
    private static final byte COPY = 10;
    private static final byte ADD_CHUNK = 11;
    private static final byte DROP_CHUNKS = 12;
    private static final byte SPLIT = 13;
    private static final byte HAND_OFF = 14;
    private static final byte RAISE_VERSIONS = 15;
    private static final byte SET_FIELDS = 16;
    private static final byte DELETE_FIELDS = 17;
    private static final byte ADD_TO_FIELD = 18;
    private static final byte ADD_DECIMAL_TO_FIELD = 19;
    private static final byte SPLIT_INHERITING = 20;
    private static final byte HAND_OFF_WITH_VERSION = 21;
    private static final byte CLEAR = 22;
    private static final byte REPORT_DELETES = 23;

    private static final int HAS_CHUNKS = 1;
    private static final int HAS_CONTENT_TYPE = 2;
    private static final int PREVIOUS = 4;
    private static final int HASH = 8;

    /** The approximate size of an entry, excluding keys and values. */
    private static final int OVERHEAD = 128;

    private static final SetExpiry.When[] WHENS = SetExpiry.When.values();

    private TransactionCodec() {}

    /** Encodes a transaction without a timestamp. */
    public static byte[] encode(ServiceTransaction transaction) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream((int) transaction.bytes() + OVERHEAD);
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            Idempotency idempotency = transaction.idempotency();
            out.writeByte(FORMAT);
            out.writeLong(0);
            out.writeByte((transaction.allOrNothing() ? ALL_OR_NOTHING : 0) | (idempotency == null ? 0 : IDEMPOTENCY));
            if (idempotency != null) {
                LengthPrefixed.write(idempotency.namespace().name().getBytes(StandardCharsets.US_ASCII), out);
                LengthPrefixed.write(idempotency.key(), out);
                out.write(idempotency.digest(), 0, DIGEST_LENGTH);
            }
            out.writeInt(transaction.requirements().size());
            for (Requirement requirement : transaction.requirements()) {
                write(requirement.key(), out);
                out.writeLong(requirement.condition().number());
            }
            out.writeInt(transaction.commands().size());
            for (Command command : transaction.commands()) {
                write(command, out);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("writing to memory cannot fail", e);
        }
        return bytes.toByteArray();
    }

    /** Sets the log time of an encoded transaction, in epoch milliseconds. */
    public static void stamp(byte[] encoded, long time) {
        stamp(encoded, time, 0);
    }

    /** Sets the time and the leader's flags of an encoded transaction; see {@link Stamped}. */
    public static void stamp(byte[] encoded, long time, int notes) {
        ByteBuffer.wrap(encoded).putLong(TIME_OFFSET, time);
        encoded[FLAGS_OFFSET] = (byte) ((encoded[FLAGS_OFFSET] & (ALL_OR_NOTHING | IDEMPOTENCY)) | notes);
    }

    /**
     * Sets the deadline for a leader to accept the transaction, in epoch milliseconds, since the network may delay it.
     */
    public static void expire(byte[] encoded, long time) {
        stamp(encoded, -time);
    }

    /** {@return whether the transaction has a deadline from {@link #expire} that has passed} */
    public static boolean hasExpired(byte[] encoded, long now) {
        long time = ByteBuffer.wrap(encoded).getLong(TIME_OFFSET);
        return time < 0 && now > -time;
    }

    private static void write(NamespacedKey key, DataOutputStream out) throws IOException {
        out.writeShort(key.stored().length);
        out.write(key.stored());
    }

    @SuppressWarnings("EnumOrdinal") // the ordinal is the encoding
    private static void write(Command command, DataOutputStream out) throws IOException {
        if (command instanceof Get get) {
            begin(GET, get.key(), out);
        } else if (command instanceof Put put) {
            begin(PUT, put.key(), out);
            writeFields(put, out);
        } else if (command instanceof PutNew several) {
            out.writeByte(PUT_NEW);
            out.writeInt(several.puts().size());
            for (Put put : several.puts()) {
                write(put.key(), out);
                writeFields(put, out);
            }
        } else if (command instanceof Delete delete) {
            begin(DELETE, delete.key(), out);
            out.writeLong(delete.condition().number());
            out.writeBoolean(delete.previous());
        } else if (command instanceof SetExpiry change) {
            begin(SET_EXPIRY, change.key(), out);
            out.writeLong(change.expiry());
            out.writeByte(change.when().ordinal());
        } else if (command instanceof Add add) {
            begin(ADD, add.key(), out);
            out.writeLong(add.by());
        } else if (command instanceof AddDecimal add) {
            begin(ADD_DECIMAL, add.key(), out);
            LengthPrefixed.write(add.by().toString().getBytes(StandardCharsets.US_ASCII), out);
        } else if (command instanceof Append append) {
            begin(APPEND, append.key(), out);
            LengthPrefixed.write(append.suffix(), out);
        } else if (command instanceof SetRange change) {
            begin(SET_RANGE, change.key(), out);
            out.writeLong(change.offset());
            LengthPrefixed.write(change.part(), out);
        } else if (command instanceof Copy copy) {
            begin(COPY, copy.key(), out);
            write(copy.to(), out);
            out.writeBoolean(copy.replace());
            out.writeBoolean(copy.move());
        } else if (command instanceof AddChunk chunk) {
            begin(ADD_CHUNK, chunk.key(), out);
            out.writeLong(chunk.id());
            out.writeInt(chunk.number());
            LengthPrefixed.write(chunk.piece(), out);
        } else if (command instanceof DropChunks drop) {
            begin(DROP_CHUNKS, drop.key(), out);
            out.writeLong(drop.id());
        } else if (command instanceof SplitShard splitCommand) {
            begin(splitCommand.inherits() ? SPLIT_INHERITING : SPLIT, splitCommand.key(), out);
            out.writeInt(splitCommand.group());
            out.write(splitCommand.slots().encode());
            LengthPrefixed.write(String.join(",", splitCommand.members()).getBytes(StandardCharsets.US_ASCII), out);
        } else if (command instanceof RaiseVersions raise) {
            begin(RAISE_VERSIONS, raise.key(), out);
            out.writeLong(raise.epoch());
        } else if (command instanceof ClearCommand.Clear clear) {
            out.writeByte(CLEAR);
            LengthPrefixed.write(clear.namespace().name().getBytes(StandardCharsets.US_ASCII), out);
            out.write(clear.slots().encode());
        } else if (command instanceof ClearCommand.ReportDeletes) {
            out.writeByte(REPORT_DELETES);
        } else if (command instanceof HashCommand change) {
            write(change, out);
        } else if (command instanceof HandOff handOff) {
            write(handOff, out);
        } else {
            throw new IllegalArgumentException("no encoding for " + command.getClass());
        }
    }

    private static void write(HandOff handOff, DataOutputStream out) throws IOException {
        boolean hasVersion = handOff.known() != HandOff.NO_VERSION;
        out.writeByte(hasVersion ? HAND_OFF_WITH_VERSION : HAND_OFF);
        out.writeLong(handOff.taken());
        out.writeLong(handOff.since());
        if (hasVersion) {
            out.writeLong(handOff.known());
            out.writeBoolean(handOff.sure());
        }
        write(handOff.write(), out);
    }

    private static void write(HashCommand command, DataOutputStream out) throws IOException {
        if (command instanceof SetFields set) {
            begin(SET_FIELDS, set.key(), out);
            out.writeBoolean(set.onlyNew());
            out.writeInt(set.fields().size());
            for (Field field : set.fields()) {
                LengthPrefixed.write(field.name(), out);
                LengthPrefixed.write(field.value(), out);
            }
        } else if (command instanceof DeleteFields delete) {
            begin(DELETE_FIELDS, delete.key(), out);
            out.writeInt(delete.names().size());
            for (byte[] name : delete.names()) {
                LengthPrefixed.write(name, out);
            }
        } else if (command instanceof AddToField add) {
            begin(ADD_TO_FIELD, add.key(), out);
            LengthPrefixed.write(add.name(), out);
            out.writeLong(add.by());
        } else if (command instanceof AddDecimalToField add) {
            begin(ADD_DECIMAL_TO_FIELD, add.key(), out);
            LengthPrefixed.write(add.name(), out);
            LengthPrefixed.write(add.by().toString().getBytes(StandardCharsets.US_ASCII), out);
        }
    }

    private static void begin(byte kind, NamespacedKey key, DataOutputStream out) throws IOException {
        out.writeByte(kind);
        write(key, out);
    }

    private static void writeFields(Put put, DataOutputStream out) throws IOException {
        Chunks chunks = put.chunks();
        String type = put.contentType();
        out.writeByte((chunks == null ? 0 : HAS_CHUNKS)
                | (type == null ? 0 : HAS_CONTENT_TYPE)
                | (put.previous() ? PREVIOUS : 0)
                | (put.type() == Value.Type.HASH ? HASH : 0));
        LengthPrefixed.write(put.value(), out);
        if (chunks != null) {
            out.writeLong(chunks.id());
            out.writeLong(chunks.length());
        }
        if (type != null) {
            LengthPrefixed.write(type.getBytes(StandardCharsets.US_ASCII), out);
        }
        out.writeLong(put.expiry());
        out.writeLong(put.condition().number());
    }

    /**
     * Decodes a transaction before it is appended, so that the log never holds one that this release cannot apply.
     *
     * @throws ServiceException if it cannot be decoded
     */
    public static ServiceTransaction read(byte[] encoded) {
        return decode(ByteBuffer.wrap(encoded)).transaction();
    }

    /**
     * Decodes the output of {@link #encode} and {@link #stamp}.
     *
     * @throws ServiceException if it is corrupt or from a newer release
     */
    public static Stamped decode(ByteBuffer encoded) {
        ByteBuffer in = encoded.duplicate();
        try {
            byte format = in.get();
            if (format != FORMAT) {
                throw new IllegalArgumentException("it has format " + format);
            }
            long time = in.getLong();
            int flags = in.get();
            if ((flags & ~(ALL_OR_NOTHING | IDEMPOTENCY | LEADER_FLAGS)) != 0) {
                throw new IllegalArgumentException("it has flags " + flags);
            }
            Idempotency idempotency = (flags & IDEMPOTENCY) == 0
                    ? null
                    : new Idempotency(
                            Namespace.of(text(in)), LengthPrefixed.read(in), LengthPrefixed.read(in, DIGEST_LENGTH));
            List<Requirement> requirements = new ArrayList<>();
            for (int left = in.getInt(); left > 0; left--) {
                requirements.add(new Requirement(key(in), Condition.of(in.getLong())));
            }
            List<Command> commands = new ArrayList<>();
            for (int left = in.getInt(); left > 0; left--) {
                commands.add(command(in));
            }
            if (in.hasRemaining()) {
                throw new IllegalArgumentException(in.remaining() + " bytes are left over");
            }
            return new Stamped(
                    time,
                    flags & LEADER_FLAGS,
                    new ServiceTransaction(commands, requirements, (flags & ALL_OR_NOTHING) != 0, idempotency));
        } catch (BufferUnderflowException | IndexOutOfBoundsException | IllegalArgumentException e) {
            throw new ServiceException(
                    Reason.DAMAGED,
                    "a transaction of the log cannot be read, " + e.getMessage()
                            + "; if a newer release has written it, use that one",
                    e);
        }
    }

    private static Command command(ByteBuffer in) {
        byte kind = in.get();
        if (kind == PUT_NEW) {
            List<Put> puts = new ArrayList<>();
            for (int left = in.getInt(); left > 0; left--) {
                puts.add(put(key(in), in));
            }
            return new PutNew(puts);
        }
        if (kind == HAND_OFF || kind == HAND_OFF_WITH_VERSION) {
            long taken = in.getLong();
            long since = in.getLong();
            long known = kind == HAND_OFF ? HandOff.NO_VERSION : in.getLong();
            boolean sure = kind == HAND_OFF || in.get() != 0;
            return new HandOff(command(in), taken, since, known, sure);
        }
        if (kind == CLEAR) {
            return new ClearCommand.Clear(Namespace.of(text(in)), Slots.decode(in));
        }
        if (kind == REPORT_DELETES) {
            return new ClearCommand.ReportDeletes();
        }
        NamespacedKey key = key(in);
        return switch (kind) {
            case GET -> new Get(key);
            case PUT -> put(key, in);
            case DELETE -> new Delete(key, Condition.of(in.getLong()), in.get() != 0);
            case SET_EXPIRY -> new SetExpiry(key, in.getLong(), WHENS[in.get()]);
            case ADD -> new Add(key, in.getLong());
            case ADD_DECIMAL -> new AddDecimal(key, new BigDecimal(text(in)));
            case APPEND -> new Append(key, LengthPrefixed.read(in));
            case SET_RANGE -> new SetRange(key, in.getLong(), LengthPrefixed.read(in));
            case COPY -> new Copy(key, key(in), in.get() != 0, in.get() != 0);
            case ADD_CHUNK -> new AddChunk(key, in.getLong(), in.getInt(), LengthPrefixed.read(in));
            case DROP_CHUNKS -> new DropChunks(key, in.getLong());
            case SPLIT, SPLIT_INHERITING ->
                new SplitShard(in.getInt(), Slots.decode(in), List.of(text(in).split(",")), kind != SPLIT);
            case RAISE_VERSIONS -> new RaiseVersions(in.getLong());
            case SET_FIELDS -> new SetFields(key, in.get() != 0, fields(in));
            case DELETE_FIELDS -> new DeleteFields(key, names(in));
            case ADD_TO_FIELD -> new AddToField(key, LengthPrefixed.read(in), in.getLong());
            case ADD_DECIMAL_TO_FIELD -> new AddDecimalToField(key, LengthPrefixed.read(in), new BigDecimal(text(in)));
            default -> throw new IllegalArgumentException("it has a command of kind " + kind);
        };
    }

    private static List<Field> fields(ByteBuffer in) {
        List<Field> fields = new ArrayList<>();
        for (int left = in.getInt(); left > 0; left--) {
            fields.add(new Field(LengthPrefixed.read(in), LengthPrefixed.read(in)));
        }
        return fields;
    }

    private static List<byte[]> names(ByteBuffer in) {
        List<byte[]> names = new ArrayList<>();
        for (int left = in.getInt(); left > 0; left--) {
            names.add(LengthPrefixed.read(in));
        }
        return names;
    }

    private static Put put(NamespacedKey key, ByteBuffer in) {
        int flags = in.get();
        if ((flags & ~(HAS_CHUNKS | HAS_CONTENT_TYPE | PREVIOUS | HASH)) != 0) {
            throw new IllegalArgumentException("it has a put with flags " + flags);
        }
        byte[] value = LengthPrefixed.read(in);
        Chunks chunks = (flags & HAS_CHUNKS) == 0 ? null : new Chunks(in.getLong(), in.getLong());
        String contentType = (flags & HAS_CONTENT_TYPE) == 0 ? null : text(in);
        return new Put(
                key,
                value,
                chunks,
                contentType,
                in.getLong(),
                Condition.of(in.getLong()),
                (flags & PREVIOUS) != 0,
                (flags & HASH) == 0 ? Value.Type.STRING : Value.Type.HASH);
    }

    private static NamespacedKey key(ByteBuffer in) {
        return NamespacedKey.ofStored(LengthPrefixed.read(in, Short.toUnsignedInt(in.getShort())));
    }

    private static String text(ByteBuffer in) {
        return new String(LengthPrefixed.read(in), StandardCharsets.US_ASCII);
    }
}
