package io.stave.server.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.AddDecimal;
import io.stave.server.service.Command.Append;
import io.stave.server.service.Command.Copy;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Command.SetRange;
import io.stave.server.service.Hash.Field;
import io.stave.server.service.HashCommand.AddDecimalToField;
import io.stave.server.service.HashCommand.AddToField;
import io.stave.server.service.HashCommand.DeleteFields;
import io.stave.server.service.HashCommand.SetFields;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.KeyValueService.Upload;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;

/**
 * Contract tests for the guarantees that all protocols rely on, on a standalone server or a cluster with one or more
 * shards. Each test has its own namespace, and each request may go to a different node.
 */
public abstract class ServiceContract {

    private Namespace namespace;
    private NamespacedKey key;
    private NamespacedKey other;

    /** The server or node for the next request. */
    protected abstract KeyValueService service();

    @BeforeEach
    void begin(TestInfo test) {
        namespace = Namespace.of(test.getTestMethod().orElseThrow().getName()
                + test.getTestClass().orElseThrow().getSimpleName());
        key = key("{slot}key");
        other = key("{slot}other");
    }

    private NamespacedKey key(String name) {
        return NamespacedKey.of(namespace, bytes(name));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private Result run(Command command) {
        return run(List.of(), false, command).result();
    }

    private Outcome run(List<Requirement> requirements, boolean allOrNothing, Command... commands) {
        return run(new ServiceTransaction(List.of(commands), requirements, allOrNothing, null));
    }

    private Outcome run(ServiceTransaction transaction) {
        return service().execute(transaction, Consistency.QUORUM).join();
    }

    private Value value(NamespacedKey wanted) {
        return service().get(wanted, Consistency.QUORUM).join();
    }

    private String text(NamespacedKey wanted) {
        Value value = value(wanted);
        return value == null ? null : new String(value.bytes(), UTF_8);
    }

    private static Put put(NamespacedKey key, String value, Condition condition) {
        return new Put(key, bytes(value), "text/plain", Value.NEVER, condition, false);
    }

    @Test
    void writeIsVisibleOnEveryNode() {
        long version = run(put(key, "value", Condition.NONE)).version();
        Value value = value(key);
        assertArrayEquals(bytes("value"), value.bytes());
        assertEquals("text/plain", value.contentType());
        assertEquals(version, value.version());
        assertTrue(run(put(key, "", Condition.NONE)).version() > version);
        assertEquals("", text(key));
        assertEquals(Status.DONE, run(new Delete(key)).status());
        assertNull(text(key));
        assertEquals(Status.ABSENT, run(new Delete(key)).status());
    }

    @Test
    void conditionsAreCheckedAgainstTheLatestWrite() {
        assertEquals(Status.NOT_DONE, run(put(key, "1", Condition.PRESENT)).status());
        long first = run(put(key, "1", Condition.ABSENT)).version();
        assertEquals(Status.NOT_DONE, run(put(key, "2", Condition.ABSENT)).status());
        long second = run(put(key, "2", Condition.version(first))).version();
        assertEquals(
                Status.NOT_DONE, run(put(key, "3", Condition.version(first))).status());
        assertEquals("2", text(key));
        assertTrue(run(new Delete(key, Condition.version(second), false)).done());
    }

    @Test
    void transactionIsAtomic() {
        run(put(key, "1", Condition.NONE));
        Outcome refused = run(List.of(), true, put(other, "x", Condition.NONE), put(key, "y", Condition.ABSENT));
        assertFalse(refused.applied());
        assertEquals(1, refused.failed());
        assertNull(text(other));
        Outcome unmet = run(List.of(new Requirement(key, Condition.ABSENT)), false, put(other, "x", Condition.NONE));
        assertFalse(unmet.applied());
        assertNull(text(other));
        Outcome applied = run(List.of(), false, put(other, "x", Condition.NONE), new Get(other), new Add(other, 1));
        assertEquals("x", new String(applied.results().get(1).value().bytes(), UTF_8));
        assertEquals(Status.NOT_A_NUMBER, applied.results().get(2).status());
        assertEquals("x", text(other), "commands before the failed one stay applied");
    }

    @Test
    void concurrentIncrementsAreNotLost() {
        List<CompletableFuture<Outcome>> sums = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            sums.add(service().execute(ServiceTransaction.of(new Add(key, 1)), Consistency.QUORUM));
        }
        long[] seen = sums.stream()
                .mapToLong(sum -> sum.join().result().number())
                .sorted()
                .toArray();
        assertArrayEquals(LongStream.rangeClosed(1, 500).toArray(), seen);
        run(put(key, Long.toString(Long.MAX_VALUE), Condition.NONE));
        assertEquals(Status.OVERFLOW, run(new Add(key, 1)).status());
    }

    @Test
    void setRangeAppendAndCopyUpdateValues() {
        assertEquals(5, run(new SetRange(key, 3, bytes("ab"))).number());
        assertEquals(7, run(new Append(key, bytes("cd"))).number());
        assertEquals("\0\0\0abcd", text(key));
        assertEquals(
                Status.TOO_LONG,
                run(new SetRange(key, Value.CHUNK_LENGTH, bytes("x"))).status());
        assertTrue(run(new Copy(key, other, false, true)).done());
        assertNull(text(key));
        assertEquals("\0\0\0abcd", text(other));
        assertEquals(Status.ABSENT, run(new Copy(key, other, true, false)).status());
    }

    private static Field field(String name, String value) {
        return new Field(bytes(name), bytes(value));
    }

    private String fields(NamespacedKey wanted) {
        StringBuilder all = new StringBuilder();
        for (Hash.Cursor fields = Hash.of(value(wanted)).fields(); fields.next(); ) {
            all.append(new String(fields.name(), UTF_8)).append('=').append(new String(fields.value(), UTF_8));
            all.append(' ');
        }
        return all.toString().strip();
    }

    @Test
    void hashFieldsAreUpdatedIndividually() {
        assertEquals(
                2,
                run(new SetFields(key, false, List.of(field("a", "1"), field("b", "2"))))
                        .number());
        Result changed = run(new SetFields(key, false, List.of(field("c", "3"), field("a", "x"))));
        assertEquals(1, changed.number());
        assertEquals(changed.version(), value(key).version());
        assertEquals("a=x b=2 c=3", fields(key));
        assertEquals(
                Status.NOT_DONE,
                run(new SetFields(key, true, List.of(field("a", "y")))).status());
        assertEquals(5, run(new AddToField(key, bytes("b"), 3)).number());
        assertEquals(
                Status.NOT_A_NUMBER, run(new AddToField(key, bytes("a"), 3)).status());
        Result sum = run(new AddDecimalToField(key, bytes("d"), new BigDecimal("0.5")));
        assertEquals("0.5", new String(sum.value().bytes(), UTF_8));
        assertTrue(run(new Copy(key, other, false, true)).done());
        assertNull(value(key), "the hash should have moved");
        assertEquals("a=x b=5 c=3 d=0.5", fields(other));
        assertEquals(
                2,
                run(new DeleteFields(other, List.of(bytes("a"), bytes("c"), bytes("z"))))
                        .number());
        assertEquals("b=5 d=0.5", fields(other));
        assertEquals(
                Status.NOT_DONE,
                run(new DeleteFields(other, List.of(bytes("a")))).status());
        assertEquals(
                2, run(new DeleteFields(other, List.of(bytes("b"), bytes("d")))).number());
        assertNull(value(other), "a hash without fields is deleted");
    }

    @Test
    void hashUpdatesInOneTransactionShareAVersion() {
        SetFields set = new SetFields(key, false, List.of(field("a", "1")));
        List<Result> results = run(
                        List.of(), false, set, put(other, "x", Condition.NONE), new AddToField(key, bytes("b"), 2))
                .results();
        assertEquals("a=1 b=2", fields(key));
        assertEquals(value(key).version(), results.get(0).version());
        assertEquals(value(other).version(), results.get(1).version());
        assertEquals(value(key).version(), results.get(2).version());
        run(List.of(), false, set, new Delete(key));
        assertNull(value(key));
    }

    @Test
    void commandsOnTheWrongValueTypeAreRejected() {
        run(new SetFields(key, false, List.of(field("a", "1"))));
        byte[] looksLikeOne = value(key).bytes();
        run(new Put(other, looksLikeOne));
        SetFields set = new SetFields(other, false, List.of(field("a", "2")));
        for (Command command : List.of(
                new Add(key, 1),
                new AddDecimal(key, BigDecimal.ONE),
                new Append(key, bytes("x")),
                new SetRange(key, 0, bytes("")),
                set,
                new DeleteFields(other, List.of(bytes("a"))),
                new AddToField(other, bytes("a"), 1),
                new AddDecimalToField(other, bytes("a"), BigDecimal.ONE))) {
            assertEquals(Status.WRONG_TYPE, run(command).status(), command::toString);
        }
        assertEquals(Value.Type.HASH, value(key).type());
        assertEquals(Value.Type.STRING, value(other).type());
        assertArrayEquals(looksLikeOne, value(other).bytes());
        assertFalse(run(put(key, "x", Condition.STRING)).done());
        assertFalse(run(put(key, "x", Condition.STRING_OR_ABSENT)).done());
        assertFalse(run(new Delete(key, Condition.STRING, false)).done());
        assertFalse(
                run(new SetExpiry(key, Command.in(1), SetExpiry.When.IS_STRING)).done());
        assertTrue(run(put(other, "x", Condition.STRING)).done());
        assertEquals("a=1", fields(key));
        assertTrue(run(put(key, "string", Condition.NONE)).done());
        assertEquals("string", text(key));
        run(new Put(key, Hash.of(List.of(field("b", "2"))), Value.NEVER));
        assertEquals("b=2", fields(key));
    }

    @Test
    void hashUpdateKeepsTheExpiryAndEnforcesSizeLimit() {
        run(new SetFields(key, false, List.of(field("a", "1"))));
        run(new SetExpiry(key, Command.in(1_000_000), SetExpiry.When.ALWAYS));
        long expiry = value(key).expiry();
        run(new AddToField(key, bytes("a"), 1));
        assertEquals(expiry, value(key).expiry(), 10_000.0, "within the clock skew");
        Field large = new Field(bytes("large"), new byte[Value.CHUNK_LENGTH - 100]);
        assertTrue(run(new SetFields(key, false, List.of(large))).done());
        Field more = new Field(bytes("more"), new byte[100]);
        assertEquals(
                Status.TOO_LONG, run(new SetFields(key, false, List.of(more))).status());
        assertEquals(2, Hash.of(value(key)).size());
    }

    /** Hash updates are not an optimistic read-modify-write, so concurrent ones never need a retry. */
    @Test
    void concurrentHashUpdatesAreNotLost() {
        List<CompletableFuture<Outcome>> changes = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            Command change = i % 2 == 0
                    ? new AddToField(key, bytes("sum"), 1)
                    : new SetFields(key, false, List.of(field("field" + i, "x")));
            changes.add(service().execute(ServiceTransaction.of(change), Consistency.QUORUM));
        }
        changes.forEach(change -> assertTrue(change.join().result().done()));
        assertEquals(251, Hash.of(value(key)).size());
        assertArrayEquals(bytes("250"), Hash.lookup(value(key)).get(bytes("sum")));
    }

    @Test
    void expiryCanBeKeptRemovedOrSetToThePast() {
        long soon = service().now() + 1_000_000;
        run(new Put(key, bytes("1"), null, soon, Condition.NONE, false));
        assertEquals(soon, value(key).expiry(), 10_000.0, "within the clock skew");
        run(new Put(key, bytes("2"), null, Command.KEEP_EXPIRY, Condition.NONE, false));
        assertEquals(soon, value(key).expiry(), 10_000.0);
        assertTrue(run(new SetExpiry(key, Value.NEVER, SetExpiry.When.ALWAYS)).done());
        assertEquals(Value.NEVER, value(key).expiry());
        assertTrue(run(new SetExpiry(key, service().now() - 60_000, SetExpiry.When.ALWAYS))
                .done());
        assertNull(text(key));
        assertTrue(run(put(key, "again", Condition.ABSENT)).done());
    }

    @Test
    void requestsWithTheSameIdempotencyKeyExecuteOnce() {
        byte[] digest = new byte[32];
        Idempotency once = new Idempotency(namespace, bytes("request"), digest);
        ServiceTransaction add = new ServiceTransaction(
                List.of(new Add(key, 1), put(other, "x", Condition.NONE)), List.of(), true, once);
        List<CompletableFuture<Outcome>> responses = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            responses.add(service().execute(add, Consistency.QUORUM));
        }
        for (CompletableFuture<Outcome> response : responses) {
            assertEquals(1, response.join().results().get(0).number());
            assertEquals(
                    value(other).version(), response.join().results().get(1).version());
        }
        digest[0] = 1;
        Idempotency reused = new Idempotency(namespace, bytes("request"), digest);
        ServiceTransaction another = new ServiceTransaction(List.of(new Add(key, 5)), List.of(), true, reused);
        Throwable error =
                assertThrows(CompletionException.class, () -> run(another)).getCause();
        assertEquals(Reason.IDEMPOTENCY_KEY_REUSED, ((ServiceException) error).reason());
        assertEquals("1", text(key));
        Idempotency elsewhere = new Idempotency(Namespace.DEFAULT, namespace.prefix(), digest);
        Idempotency here = new Idempotency(namespace, namespace.prefix(), new byte[32]);
        for (Idempotency name : List.of(elsewhere, here)) {
            assertTrue(run(new ServiceTransaction(List.of(new Add(key, 1)), List.of(), true, name))
                    .applied());
        }
        assertEquals("3", text(key), "idempotency keys are scoped to their namespace");
    }

    @Test
    void retriedIdempotentCheckReturnsTheFirstResult() {
        Idempotency once = new Idempotency(namespace, bytes("check"), new byte[32]);
        ServiceTransaction check =
                new ServiceTransaction(List.of(), List.of(new Requirement(key, Condition.ABSENT)), false, once);
        assertTrue(run(check).applied());
        run(put(key, "value", Condition.NONE));
        assertTrue(run(check).applied());
    }

    @Test
    void largeValueIsVisibleOnlyAfterUploadCommits() {
        byte[] bytes = new byte[2 * Value.CHUNK_LENGTH + 100];
        new Random(1).nextBytes(bytes);
        upload(service(), key, bytes, false);
        assertNull(value(key));
        upload(service(), key, bytes, true);
        Value value = value(key);
        assertEquals(bytes.length, value.length());
        assertArrayEquals(bytes, download(service(), value));
        run(put(key, "short", Condition.NONE));
        assertEquals("short", text(key));
    }

    public static void upload(KeyValueService service, NamespacedKey key, byte[] bytes, boolean commit) {
        try (Upload upload = service.upload(key, Consistency.QUORUM)) {
            for (int from = 0; from < bytes.length; from += Value.CHUNK_LENGTH) {
                upload.add(Arrays.copyOfRange(bytes, from, Math.min(bytes.length, from + Value.CHUNK_LENGTH)))
                        .join();
            }
            if (commit) {
                assertTrue(
                        upload.commit(null, Value.NEVER, Condition.NONE).join().done());
            }
        }
    }

    public static byte[] download(KeyValueService service, Value value) {
        byte[] all = new byte[(int) value.length()];
        try (Download download = service.open(value)) {
            for (int at = 0; at < all.length; ) {
                byte[] part = download.read(at, 700_000).join();
                System.arraycopy(part, 0, all, at, part.length);
                at += part.length;
            }
        }
        return all;
    }

    @Test
    void keysAreListedInSortedPagesAndDeletedInBulk() {
        List<String> names = new ArrayList<>();
        for (char letter = 'a'; letter < 'z'; letter++) {
            names.add("k" + letter);
            run(put(key("k" + letter), "" + letter, Condition.NONE));
        }
        NamespacedKey elsewhere = NamespacedKey.of(Namespace.of(namespace.name() + "2"), bytes("kx"));
        run(put(elsewhere, "no", Condition.NONE));
        run(put(key("z"), "no", Condition.NONE));
        List<String> listed = new ArrayList<>();
        byte[] after = null;
        do {
            Page page = service()
                    .list(namespace, bytes("k"), after, 10, true, Consistency.QUORUM)
                    .join();
            page.items().forEach(item -> {
                listed.add(new String(item.key(), UTF_8));
                assertEquals(item.key()[1], item.value().bytes()[0]);
            });
            after = page.next();
        } while (after != null);
        assertEquals(names, listed);
        assertTrue(service().namespaces().join().contains(namespace));
        assertEquals(26, service().count(namespace, Consistency.QUORUM).join());
        assertTrue(service().clear(namespace).join());
        assertEquals(0, service().count(namespace, Consistency.QUORUM).join());
        assertEquals("no", text(elsewhere));
    }
}
