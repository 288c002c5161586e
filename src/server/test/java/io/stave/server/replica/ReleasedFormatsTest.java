package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.stream.Collectors.toSet;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Stave;
import io.stave.server.cluster.node.HandOffStore.Item;
import io.stave.server.replica.codec.OutcomeCodec;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.Attempt;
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
import io.stave.server.service.Hash;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand.AddDecimalToField;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import io.stave.server.service.Value.Chunks;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Pins the encodings of released servers. Every later release finds them in its stores and logs, and receives them from
 * nodes that are not yet upgraded. They are stored in {@code forms.txt}, one per line: a name, a colon and the bytes.
 */
class ReleasedFormatsTest {

    private static final String ADVICE = """
            The encoding of '%s' has changed, but earlier releases write and read the old bytes. Give the new
            encoding the next format version, keep the old one readable, and append a line to forms.txt, whose
            existing lines must never change. The current encoding is:
            %s: %s
            """;

    private static final NamespacedKey K = NamespacedKey.of(Namespace.DEFAULT, bytes("k"));
    private static final NamespacedKey L = NamespacedKey.of(Namespace.of("n"), bytes("l"));
    private static final long TIME = 0x0123_4567_89ABL;

    private static final Item HAND_OFF = new Item(
            "a:1:2",
            "why",
            new ServiceTransaction(
                    List.of(new HandOff(new Delete(K), TIME, TIME - 1, HandOff.NO_VERSION)),
                    List.of(),
                    false,
                    new Idempotency(Namespace.DEFAULT, new byte[9], new byte[32])));

    /** For each name, the original encoding followed by those of later releases. */
    private static final Map<String, List<byte[]>> RELEASED = released();

    @TempDir
    private Path directory;

    private static Map<String, List<byte[]>> released() {
        Map<String, List<byte[]>> all = new LinkedHashMap<>();
        try (InputStream file = ReleasedFormatsTest.class.getResourceAsStream("forms.txt")) {
            new String(file.readAllBytes(), US_ASCII).lines().forEach(line -> {
                String[] parts = line.split(": ", -1);
                all.computeIfAbsent(parts[0], name -> new ArrayList<>())
                        .add(HexFormat.of().parseHex(parts[1]));
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return all;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static String hex(byte[] bytes) {
        return HexFormat.of().formatHex(bytes);
    }

    /**
     * Checks that this release writes the latest recorded encoding and reads all of them.
     *
     * @param again decodes the bytes and encodes them again
     */
    private static void check(String name, byte[] current, UnaryOperator<byte[]> again) {
        List<byte[]> known = RELEASED.getOrDefault(name, List.of(new byte[0]));
        assertEquals(hex(known.get(known.size() - 1)), hex(current), () -> ADVICE.formatted(name, name, hex(current)));
        known.forEach(bytes -> assertEquals(hex(current), hex(again.apply(bytes)), name));
    }

    private static Map<String, Command> commands() {
        Map<String, Command> all = new LinkedHashMap<>();
        all.put("get", new Get(K));
        all.put("put", new Put(L, bytes("v"), "text/plain", TIME, Condition.PRESENT, true));
        all.put("put long", new Put(K, bytes(""), new Chunks(7, 1L << 21), null, Value.NEVER, Condition.NONE, false));
        all.put("put new", new PutNew(List.of(new Put(K, bytes("v")))));
        all.put("delete", new Delete(K, Condition.version(5), true));
        all.put("set expiry", new SetExpiry(K, TIME, SetExpiry.When.HAS_ONE));
        all.put("add", new Add(K, -1));
        all.put("add decimal", new AddDecimal(K, new BigDecimal("1.50")));
        all.put("append", new Append(K, bytes("ab")));
        all.put("set range", new SetRange(K, 3, bytes("ab")));
        all.put("copy", new Copy(K, L, true, false));
        all.put("add chunk", new AddChunk(K, 7, 2, bytes("ab")));
        all.put("drop chunks", new DropChunks(K, 7));
        all.put("hand off", new HandOff(new Put(K, bytes("v")), TIME, TIME - 1, HandOff.NO_VERSION));
        all.put("hand off with version", new HandOff(new Put(K, bytes("v")), TIME, TIME - 1, 7, false));
        all.put("divide", new SplitShard(7, new Slots(8192, 16384), List.of("a:1:2", "b:1:3"), false));
        all.put("divide inheriting", new SplitShard(7, new Slots(8192, 16384), List.of("a:1:2", "b:1:3"), true));
        all.put("raise versions", new RaiseVersions(3));
        all.put("clear", new ClearCommand.Clear(Namespace.of("n"), new Slots(8192, 16384)));
        all.put("report deletes", new ClearCommand.ReportDeletes());
        Field field = new Field(bytes("f"), bytes("v"));
        all.put("set fields", new SetFields(K, true, List.of(field, new Field(bytes(""), bytes("")))));
        all.put("delete fields", new DeleteFields(K, List.of(bytes("f"), bytes(""))));
        all.put("add to field", new AddToField(K, bytes("f"), -1));
        all.put("add decimal to field", new AddDecimalToField(K, bytes("f"), new BigDecimal("1.50")));
        return all;
    }

    private static byte[] entry(ServiceTransaction transaction) {
        byte[] encoded = TransactionCodec.encode(transaction);
        TransactionCodec.stamp(encoded, TIME);
        return encoded;
    }

    private static byte[] reencodeEntry(byte[] bytes) {
        TransactionCodec.Stamped stamped = TransactionCodec.decode(ByteBuffer.wrap(bytes));
        assertEquals(TIME, stamped.time());
        return entry(stamped.transaction());
    }

    /** Changing such a line to make a test pass would break upgrades and hide the breakage. */
    @Test
    void formatFixturesOfTheFirstReleaseNeverChange() throws Exception {
        try (InputStream file = ReleasedFormatsTest.class.getResourceAsStream("forms.txt")) {
            assertEquals(
                    "105f01ad359e3f1cdfa18c2e65950238d2086bddf257819ccf95d2385fc94aeb",
                    hex(MessageDigest.getInstance("SHA-256").digest(file.readNBytes(2_980))),
                    "restore the first lines of forms.txt and append new ones at the end");
        }
    }

    @Test
    void raftLogEntriesKeepTheirReleasedEncoding() {
        commands()
                .forEach((name, command) -> check(
                        "entry " + name, entry(ServiceTransaction.of(command)), ReleasedFormatsTest::reencodeEntry));
        check(
                "entry put hash",
                entry(ServiceTransaction.of(new Put(K, Hash.of(List.of(new Field(bytes("f"), bytes("v")))), TIME))),
                ReleasedFormatsTest::reencodeEntry);
        Set<Class<?>> shown =
                commands().values().stream().map(Command::getClass).collect(toSet());
        assertEquals(kinds(Command.class).collect(toSet()), shown);
        check(
                "entry with all there is",
                entry(new ServiceTransaction(
                        List.of(new Get(K)),
                        List.of(new Requirement(K, Condition.ABSENT)),
                        true,
                        new Idempotency(Namespace.of("n"), bytes("id"), new byte[32]))),
                ReleasedFormatsTest::reencodeEntry);
    }

    private static Stream<Class<?>> kinds(Class<?> commands) {
        return commands.isSealed()
                ? Stream.of(commands.getPermittedSubclasses()).flatMap(ReleasedFormatsTest::kinds)
                : Stream.of(commands);
    }

    @Test
    void entryFlagsAndHintedHandOffsKeepTheirReleasedEncoding() {
        byte[] noted = entry(ServiceTransaction.of(new Get(K)));
        TransactionCodec.stamp(noted, TIME, TransactionCodec.NOTES_CONDITIONS | TransactionCodec.NOTES_TIMES);
        check("entry noted", noted, bytes -> {
            TransactionCodec.Stamped stamped = TransactionCodec.decode(ByteBuffer.wrap(bytes));
            byte[] again = TransactionCodec.encode(stamped.transaction());
            TransactionCodec.stamp(again, stamped.time(), stamped.notes());
            return again;
        });
        check("handed off", HAND_OFF.encode(), bytes -> Item.decode(bytes).encode());
    }

    private static byte[] value(Value value, long version) {
        ByteBuffer encoded = ByteBuffer.allocate(1_000);
        ValueCodec.encode(value, version, encoded);
        byte[] bytes = new byte[encoded.position()];
        encoded.flip().get(bytes);
        return bytes;
    }

    @Test
    void storedValuesKeepTheirReleasedEncoding() {
        Value plain = Value.of(bytes("world"), null, TIME, Value.NEVER, 7);
        Value all = Value.of(bytes("world"), "text/plain", TIME, TIME + 1, 7);
        Value chunks = Value.of(new Chunks(9, 1L << 31), null, TIME, Value.NEVER, 7);
        Value conditional = Value.of(bytes("world"), null, TIME, Value.NEVER, 7);
        conditional.markConditional();
        check(
                "value under a condition",
                value(conditional, 0),
                bytes -> value(ValueCodec.decode(ByteBuffer.wrap(bytes), 7), 0));
        Field longer = new Field(bytes("name"), bytes("x".repeat(130)));
        Hash fields = Hash.of(List.of(new Field(bytes("f"), bytes("v")), new Field(bytes(""), bytes("")), longer));
        Value hash = Value.of(Value.Type.HASH, fields.bytes(), null, TIME, TIME + 1, 7);
        check("value hash", value(hash, 7), bytes -> {
            Value value = ValueCodec.decode(ByteBuffer.wrap(bytes), 0);
            assertEquals(3, Hash.of(value).size());
            return value(value, value.version());
        });
        check("value", value(plain, 0), bytes -> value(ValueCodec.decode(ByteBuffer.wrap(bytes), 7), 0));
        check("value long", value(chunks, 0), bytes -> value(ValueCodec.decode(ByteBuffer.wrap(bytes), 7), 0));
        check("value with all there is", value(all, 7), bytes -> {
            Value value = ValueCodec.decode(ByteBuffer.wrap(bytes), 0);
            return value(value, value.version());
        });
    }

    private static byte[] reencodeResponse(byte[] bytes) {
        try {
            return OutcomeCodec.encode(OutcomeCodec.decode(new DataInputStream(new ByteArrayInputStream(bytes))));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void leaderResponsesKeepTheirReleasedEncoding() {
        Value value = Value.of(bytes("v"), null, TIME, Value.NEVER, 7);
        List<Result> results =
                List.of(Result.received(Status.DONE, value, 5, 8), Result.received(Status.ABSENT, null, 0, 0));
        check(
                "answer",
                OutcomeCodec.encode(Attempt.done(new Outcome(true, -1, results))),
                ReleasedFormatsTest::reencodeResponse);
        check(
                "answer refusal",
                OutcomeCodec.encode(Attempt.failed(new ServiceException(Reason.BUSY, "why"))),
                ReleasedFormatsTest::reencodeResponse);
    }

    /** Checks the store contents that entries produce, including the replica's internal records. */
    @Test
    void replicaStoreRecordsKeepTheirReleasedEncoding() {
        Idempotency once = new Idempotency(Namespace.of("n"), bytes("id"), new byte[32]);
        ServiceTransaction add = new ServiceTransaction(List.of(new Add(K, 1)), List.of(), false, once);
        Path store = directory.resolve("today");
        try (Replica replica = open(store)) {
            byte[][] entries = {
                entry(add),
                entry(ServiceTransaction.of(new AddChunk(L, 7, 0, bytes("ab")))),
                entry(ServiceTransaction.of(
                        new Put(L, bytes(""), new Chunks(7, 2), "text/plain", TIME + 9, Condition.NONE, false)))
            };
            for (int i = 0; i < entries.length; i++) {
                replica.apply(i + 1, ByteBuffer.wrap(entries[i])).get();
            }
            replica.commit();
        }
        Map<String, byte[]> current = new LinkedHashMap<>();
        try (Stave records = Stave.open(store);
                Range.Cursor<Entry> all = records.range(null, null).entries()) {
            all.forEachRemaining(record -> current.put("record " + hex(record.key()), record.value()));
        }
        current.forEach((name, bytes) -> check(name, bytes, same -> bytes));

        Path old = directory.resolve("old");
        try (Stave records = Stave.open(old)) {
            RELEASED.forEach((name, bytes) -> {
                if (name.startsWith("record ")) {
                    long unused = records.put(HexFormat.of().parseHex(name.substring(7)), bytes.get(0));
                }
            });
        }
        try (Replica replica = open(old)) {
            assertEquals(3, replica.applied());
            assertEquals(TIME, replica.time());
            assertEquals("1", new String(replica.get(K).bytes(), US_ASCII));
            assertEquals(2, replica.get(L).length());
            Result again = replica.apply(4, ByteBuffer.wrap(entry(add))).get().result();
            assertEquals(1, again.number(), "the request was already executed");
            assertEquals(1, again.version());
        }
    }

    private static Replica open(Path directory) {
        return new Replica(directory, unused -> new CompletableFuture<>(), Runnable::run);
    }
}
