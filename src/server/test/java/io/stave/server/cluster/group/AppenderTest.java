package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.Task;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Condition;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests what a leader submits to JRaft, and how it responds when an entry is delayed. */
class AppenderTest extends TestLeader {

    /** A lock with a TTL of one minute. */
    private static final ServiceTransaction LOCK = ServiceTransaction.of(
            new Put(KEY, new byte[1], null, Command.in(TimeUnit.MINUTES.toMillis(1)), Condition.ABSENT, false));

    private CompletableFuture<Attempt<Outcome>> appendAndApplyAfter(long seconds) {
        CompletableFuture<Attempt<Outcome>> response = appender.append(TransactionCodec.encode(LOCK), LOCK);
        nanos += TimeUnit.SECONDS.toNanos(seconds);
        ((Proposal) log.remove().getDone()).applied(Attempt.done(new Outcome(true, -1, List.of())));
        return response;
    }

    /** The next leader may have granted the lock to another client by now. */
    @Test
    void delayedLockWriteIsAcknowledgedOnlyIfTheNodeIsStillLeader() {
        assertTrue(appendAndApplyAfter(9).join().get().applied());
        leads = false;
        assertTrue(appendAndApplyAfter(0).join().get().applied());
        assertTrue(appendAndApplyAfter(9).join().failedWith(Reason.OUTCOME_UNKNOWN));
    }

    /** If the record waited too, it could replace that of a later write, whose expiry would never be corrected. */
    @Test
    void absoluteExpiryIsRecordedWhileItsWriteStillAwaitsConfirmation() {
        ServiceTransaction put = ServiceTransaction.of(
                new Put(KEY, new byte[1], null, TimeUnit.DAYS.toMillis(30_000), Condition.NONE, false));
        confirms = false;
        CompletableFuture<Attempt<Outcome>> response = appender.append(TransactionCodec.encode(put), put);
        nanos += TimeUnit.SECONDS.toNanos(1);

        Task task = log.remove();
        ((Proposal) task.getDone()).applied(replica.apply(1, task.getData()));

        assertFalse(response.isDone());
        assertEquals(
                KEY.due(),
                TransactionCodec.read(log.remove().getData().array())
                        .commands()
                        .get(0)
                        .key());
    }

    /** Its sender has accepted the write as a hand-off, or told its client that it was not executed. */
    @Test
    void writePastItsDeadlineIsNotAppendedToTheRaftLog() {
        byte[] entry = TransactionCodec.encode(LOCK);
        TransactionCodec.expire(entry, 1);
        CompletableFuture<Attempt<Outcome>> response = appender.append(entry, LOCK);
        assertEquals(0, log.size());
        assertEquals(Attempt.retry(), response.join());
    }
}
