package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.Task;
import io.stave.server.replica.WallClockExpiry;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.ExpiryTimeBase;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests that an absolute expiry tracks the wall clock, whatever happens between the write and the entry that records
 * it.
 */
class WallClockExpiryCorrectionTest extends TestLeader {

    private static final long HOUR = 3_600_000;

    private void append(ServiceTransaction transaction) {
        var unused = appender.append(TransactionCodec.encode(transaction), transaction);
    }

    private void expireAt(long timeOfDay) {
        append(ServiceTransaction.of(new Put(KEY, new byte[1], null, timeOfDay, Condition.NONE, false)));
    }

    private void setWallClockOffset(long millis) {
        byte[] record = ByteBuffer.allocate(Long.BYTES).putLong(millis).array();
        append(ServiceTransaction.of(new Put(ExpiryTimeBase.BEHIND, record)));
    }

    /** The correction pass that a leader runs once after each wall-clock change. */
    private void correctAll() {
        replica.correct(context.clock().millis(), WallClockExpiry.beginning())
                .changes()
                .forEach(this::append);
    }

    private void applyNext() {
        Task entry = log.remove();
        Attempt<Outcome> response = replica.apply(replica.applied() + 1, entry.getData());
        replica.commit();
        ((Proposal) entry.getDone()).applied(response);
    }

    private void applyAll() {
        while (!log.isEmpty()) {
            applyNext();
        }
    }

    @Test
    void absoluteExpiryWrittenDuringAClockCorrectionIsAdjusted() {
        setWallClockOffset(HOUR);
        expireAt(5 * HOUR);
        applyNext();
        applyNext();
        correctAll();
        applyAll();
        assertEquals(5 * HOUR, replica.get(KEY).expiry());
    }

    @Test
    void clockCorrectionKeepsAnExpiryThatWasUpdatedConcurrently() {
        expireAt(4 * HOUR);
        applyAll();
        expireAt(5 * HOUR);
        applyNext();
        correctAll();
        applyAll();

        setWallClockOffset(HOUR);
        applyAll();
        correctAll();
        applyAll();
        assertEquals(5 * HOUR, replica.get(KEY).expiry());
    }

    /** This node started with a long-idle log. A leader on the first release would jump to the wall clock at once. */
    @Test
    void entriesUseWallClockTimeWhileOldReleaseNodesAreMembers() {
        context.node().featureVersions().agreed(FeatureVersions.FIRST);
        expireAt(Value.NEVER);
        assertTrue(log.isEmpty(), "the local clock alone may be wrong");

        long timeOfDay = syncClusterClock();
        expireAt(Value.NEVER);
        applyAll();
        assertTrue(replica.time() >= timeOfDay);
    }

    @Test
    void staleFeatureVersionDoesNotMoveLogTimeToTheWallClock() {
        setWallClockOffset(HOUR);
        applyAll();
        long before = replica.time();
        context.node().featureVersions().agreed(FeatureVersions.FIRST);
        long unused = syncClusterClock();
        expireAt(Value.NEVER);
        applyAll();
        assertEquals(before, replica.time());
    }

    private long syncClusterClock() {
        ClusterClock clock = context.node().clock();
        clock.update(context.self(), List.of(context.self()));
        return clock.millis();
    }

    @Test
    void clockCorrectionDeletesTheExpiryRecordOfAPersistedKey() {
        expireAt(4 * HOUR);
        applyAll();
        expireAt(Value.NEVER);
        applyAll();
        correctAll();
        applyAll();
        assertNull(replica.get(KEY.due()));
    }
}
