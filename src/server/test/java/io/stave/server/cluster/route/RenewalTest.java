package io.stave.server.cluster.route;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.replica.ReplicaChanges;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.Condition;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.ServiceTransaction.Requirement;
import io.stave.server.service.Value;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RenewalTest {

    private static final long SECOND = Command.in(1_000);
    private static final long MINUTE = Command.in(60_000);

    private static NamespacedKey key(int number) {
        return NamespacedKey.of(Namespace.DEFAULT, new byte[] {(byte) number});
    }

    private static Command put(int key, long expiry) {
        return new Put(key(key), new byte[1], null, expiry, Condition.NONE, false);
    }

    private static ServiceTransaction of(Command... commands) {
        return new ServiceTransaction(List.of(commands), List.of(), false, null);
    }

    /** An outcome in which every command succeeded, with versions starting at 1. */
    private static Outcome done(int commands) {
        List<Result> results = new ArrayList<>();
        for (int i = 1; i <= commands; i++) {
            results.add(Result.received(Status.DONE, null, 100 + i, i));
        }
        return new Outcome(true, -1, results);
    }

    @Test
    void onlyAppliedWritesWithRelativeTtlsNeedRenewal() {
        assertNull(Renewal.of(of(put(1, Value.NEVER), put(2, Command.KEEP_EXPIRY), put(3, 1 << 30)), done(3)));
        Result refused = Result.received(Status.NOT_DONE, null, 0, 0);
        assertNull(Renewal.of(of(put(1, SECOND)), new Outcome(true, -1, List.of(refused))));
        assertNull(Renewal.of(of(put(1, SECOND)), new Outcome(false, 0, List.of())));
    }

    /** If the shard has split meanwhile, only some replicas of the new shard would inherit the mark. */
    @Test
    void markOfTheChangeFeedIsNotRenewed() {
        assertNull(Renewal.of(ReplicaChanges.mark(), done(1)));
    }

    @Test
    void ttlRenewalUsesEachKeysLastTtlAndRequiresItUnchanged() {
        SetExpiry change = new SetExpiry(key(3), MINUTE, SetExpiry.When.HAS_NONE);
        Renewal renewal = Renewal.of(of(put(1, SECOND), put(2, Value.NEVER), put(1, MINUTE), change), done(4));
        assertNotNull(renewal);
        assertEquals(
                List.of(
                        new SetExpiry(key(1), MINUTE, SetExpiry.When.ALWAYS),
                        new SetExpiry(key(3), MINUTE, SetExpiry.When.ALWAYS)),
                renewal.transaction().commands());
        assertTrue(renewal.transaction().allOrNothing());
        List<Requirement> unchanged = renewal.transaction().requirements();
        assertEquals(
                List.of(key(1), key(1), key(3), key(3)),
                unchanged.stream().map(Requirement::key).toList());
        assertEquals(
                List.of(Condition.PRESENT.number(), 3L, Condition.PRESENT.number(), 4L),
                unchanged.stream().map(one -> one.condition().number()).toList());

        Outcome renewed = new Outcome(
                true, -1, List.of(Result.received(Status.DONE, null, 0, 8), Result.received(Status.DONE, null, 0, 9)));
        Outcome whole = renewal.outcome(renewed.results());
        assertEquals(
                List.of(1L, 2L, 8L, 9L),
                whole.results().stream().map(Result::version).toList());
        assertEquals(
                List.of(101L, 102L, 103L, 104L),
                whole.results().stream().map(Result::number).toList());
    }

    private static Outcome absent(int key) {
        return new Outcome(false, 2 * key, List.of());
    }

    private static Outcome changed(int key) {
        return new Outcome(false, 2 * key + 1, List.of());
    }

    @Test
    void ttlRenewalSkipsKeysThatWereOverwrittenOrDeleted() {
        Renewal both = Renewal.of(of(put(1, MINUTE), put(2, MINUTE)), done(2));
        Renewal second = both.withoutSuperseded(changed(0), 300);
        assertEquals(
                List.of(new SetExpiry(key(2), MINUTE, SetExpiry.When.ALWAYS)),
                second.transaction().commands());
        Outcome whole = second.outcome(List.of(Result.received(Status.DONE, null, 0, 9)));
        assertEquals(
                List.of(1L, 9L), whole.results().stream().map(Result::version).toList());
        assertTrue(second.withoutSuperseded(absent(0), 300).isEmpty(), "the key was deleted");
    }

    @Test
    void lockThatMayHaveExpiredBeforeItsRenewalIsNotAcknowledged() {
        Renewal lock = Renewal.of(of(new Put(key(1), new byte[1], null, SECOND, Condition.ABSENT, false)), done(1));
        assertTrue(lock.withoutSuperseded(changed(0), 900).isEmpty());
        assertNull(lock.withoutSuperseded(changed(0), 1_000));
        assertNull(lock.withoutSuperseded(absent(0), 1_000));
    }

    @Test
    void overwrittenUnconditionalPutIsAcknowledgedEvenAfterItsTtl() {
        Renewal plain = Renewal.of(of(put(1, SECOND)), done(1));
        assertTrue(plain.withoutSuperseded(changed(0), 5_000).isEmpty());
        assertNull(plain.withoutSuperseded(absent(0), 5_000));
    }

    @Test
    void ttlThatTheSameTransactionRemovedIsNotRenewed() {
        assertNull(Renewal.of(of(put(1, SECOND), put(1, Value.NEVER)), done(2)));
        assertNull(Renewal.of(of(put(1, SECOND), new SetExpiry(key(1), Value.NEVER, SetExpiry.When.ALWAYS)), done(2)));
        assertNull(Renewal.of(of(put(1, SECOND), new Command.Copy(key(2), key(1), true, false)), done(2)));
        assertNotNull(Renewal.of(of(put(1, SECOND), put(1, Command.KEEP_EXPIRY), new Command.Add(key(1), 1)), done(3)));
    }
}
