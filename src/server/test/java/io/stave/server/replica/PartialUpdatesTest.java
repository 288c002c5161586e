package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.management.ThreadMXBean;
import io.stave.Durability;
import io.stave.Stave;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SetRange;
import io.stave.server.service.Hash;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that repeated updates of one value cost only their own size, and that the value counts once towards the limits.
 */
class PartialUpdatesTest {

    private static final NamespacedKey HASH = NamespacedKey.of(Namespace.DEFAULT, bytes("hash"));
    private static final NamespacedKey STRING = NamespacedKey.of(Namespace.DEFAULT, bytes("string"));
    private static final int UPDATES = 2_000;
    private static final int VALUE_BYTES = 500_000;

    @TempDir
    private Path directory;

    private Replica replica;

    @BeforeEach
    void open() {
        replica = new Replica(directory.resolve("replica"), unused -> new CompletableFuture<>(), Runnable::run);
        List<Field> fields = IntStream.range(0, UPDATES)
                .mapToObj(i -> new Field(bytes("f" + i), new byte[VALUE_BYTES / UPDATES]))
                .toList();
        apply(0, List.of(new SetFields(HASH, false, fields), new Put(STRING, new byte[VALUE_BYTES])))
                .get();
    }

    @AfterEach
    void close() {
        replica.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static ServiceTransaction transaction(List<Command> commands) {
        return new ServiceTransaction(commands, List.of(), false, null);
    }

    private Attempt<Outcome> apply(int flags, List<Command> commands) {
        byte[] entry = TransactionCodec.encode(transaction(commands));
        TransactionCodec.stamp(entry, 1, flags);
        Attempt<Outcome> response = replica.apply(replica.applied() + 1, ByteBuffer.wrap(entry));
        replica.commit();
        return response;
    }

    private static long allocated() {
        return ((ThreadMXBean) ManagementFactory.getThreadMXBean()).getCurrentThreadAllocatedBytes();
    }

    private static List<IntFunction<Command>> loops() {
        return List.of(
                i -> new SetFields(HASH, false, List.of(new Field(bytes("new" + i), bytes("value")))),
                i -> new AddToField(HASH, bytes("sum"), 1),
                i -> i % 2 == 0 ? new AddToField(HASH, bytes("sum"), 1) : new SetExpiry(HASH, 9, SetExpiry.When.ALWAYS),
                i -> new DeleteFields(HASH, List.of(bytes("f" + i))),
                i -> new Append(STRING, bytes("ab")),
                i -> new SetRange(STRING, i, bytes("c")));
    }

    @Test
    void repeatedUpdatesOfALargeValueDoNotCopyItEachTime() {
        for (IntFunction<Command> loop : loops()) {
            List<Command> commands = IntStream.range(0, UPDATES).mapToObj(loop).toList();
            long before = allocated();
            assertTrue(
                    apply(TransactionCodec.COUNTS_VALUES_ONCE, commands).get().applied());
            assertTrue(allocated() - before < 40L * VALUE_BYTES, commands.get(0).toString());
        }
        assertEquals(UPDATES + 1, Hash.of(replica.get(HASH)).size());
        assertArrayEquals(bytes("3000"), Hash.lookup(replica.get(HASH)).get(bytes("sum")));
        assertEquals(
                "c".repeat(UPDATES) + "\0".repeat(VALUE_BYTES - UPDATES) + "ab".repeat(UPDATES),
                new String(replica.get(STRING).bytes(), US_ASCII));
    }

    @Test
    void scriptAlternatingUpdatesAndReadsDoesNotCopyALargeValue() {
        for (IntFunction<Command> loop : loops()) {
            TransactionDraft draft = replica.draft(1);
            long before = allocated();
            for (int i = 0; i < UPDATES; i++) {
                assertTrue(draft.execute(List.of(loop.apply(i))).result().done());
                Value hash = draft.execute(List.of(new Get(HASH))).result().value();
                assertNull(Hash.lookup(hash).get(bytes("absent")));
            }
            assertTrue(allocated() - before < 40L * VALUE_BYTES);
            assertTrue(draft.bytesHeld() < 6L * VALUE_BYTES, "held " + draft.bytesHeld());
        }
    }

    @Test
    void oldFormatEntryCountsEachUpdateInFullTowardsTheSizeLimit() {
        List<Command> commands = Collections.nCopies(200, new Append(STRING, bytes("a")));
        assertTrue(apply(0, commands).failedWith(Reason.VALUE_TOO_LONG));
        assertEquals(VALUE_BYTES, replica.get(STRING).length());
    }

    @Test
    void valuesDeletedInATransactionStillCountTowardsItsSizeLimit() {
        List<Command> commands = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            commands.addAll(List.of(new SetRange(STRING, VALUE_BYTES, bytes("a")), new Delete(STRING)));
        }
        assertTrue(apply(TransactionCodec.COUNTS_VALUES_ONCE, commands).failedWith(Reason.VALUE_TOO_LONG));
    }

    @Test
    void inPlaceUpdatesStayIsolatedBetweenTransactionsOfABatch() {
        try (LocalReplica single = new LocalReplica(
                () -> Stave.open(directory.resolve("single")),
                unused -> new CompletableFuture<>(),
                Runnable::run,
                Map.of())) {
            single.apply(ServiceTransaction.of(new Append(STRING, bytes("a"))), 1);
            Outcome read = single.apply(ServiceTransaction.of(new Get(STRING)), 1);
            single.apply(ServiceTransaction.of(new Append(STRING, bytes("b"))), 1);
            List<Command> failing = List.of(new SetRange(STRING, 0, bytes("xyz")), new Delete(HASH));
            assertFalse(single.apply(new ServiceTransaction(failing, List.of(), true, null), 1)
                    .applied());
            single.apply(ServiceTransaction.of(new Append(STRING, bytes("c"))), 1);
            single.commit();
            assertArrayEquals(bytes("a"), read.result().value().bytes());
            assertEquals(1, read.result().value().version());
            assertArrayEquals(bytes("abc"), single.get(STRING).bytes());
            assertEquals(2, single.get(STRING).version());
        }
    }

    @Test
    void serverRestoredFromAClusterReusesNoVersionAfterARestart() {
        Path backup = directory.resolve("backup");
        replica.checkpoint(backup);
        long highest = 0;
        for (int updates : new int[] {50, 1}) {
            try (StandaloneService server = StandaloneService.open(backup, Durability.OS, Map.of())) {
                List<Command> commands = Collections.nCopies(updates, new AddToField(HASH, bytes("sum"), 1));
                server.execute(transaction(commands), Consistency.QUORUM).join();
                long version = server.get(HASH, Consistency.QUORUM).join().version();
                assertTrue(version > highest, version + " after " + highest);
                highest = version;
            }
        }
    }
}
