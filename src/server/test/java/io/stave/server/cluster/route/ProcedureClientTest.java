package io.stave.server.cluster.route;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import io.stave.server.cluster.TestNodes;
import io.stave.server.cluster.group.FeatureVersions;
import io.stave.server.cluster.group.Proposal;
import io.stave.server.cluster.machine.NodeHost;
import io.stave.server.cluster.wire.LateResponseException;
import io.stave.server.replica.procedures.CallResult;
import io.stave.server.service.Attempt;
import io.stave.server.service.Command;
import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Command.SetExpiry;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.ProcedureContract;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Value;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a script takes effect exactly once, even if the outcome of its first attempt is unknown. */
@Tag("long")
@Timeout(600)
class ProcedureClientTest extends TestNodes {

    private LocalShard home;

    @BeforeEach
    void serve() {
        nodes.get(0).serve(ProcedureContract.PROCEDURE);
        home = nodes.get(0).shards().home();
        until(() -> nodes.get(0).health().ready());
        // Agreeing on feature versions is a write that listeners see. Until then, receipts expire by the wall clock,
        // which log time is ahead of after a test has paused the process.
        until(() -> home.context().node().featureVersions().has(FeatureVersions.LATEST));
    }

    private Deadline deadline() {
        return Deadline.in(60_000, home.machine());
    }

    /** Sends a call whose first attempt is handled by {@code firstTime} and loses its response. */
    private String call(Call call, Function<List<Call>, CompletableFuture<?>> firstTime) {
        ShardHandle losing = (ShardHandle) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {ShardHandle.class}, (proxy, method, arguments) -> {
                    @SuppressWarnings("unchecked")
                    List<Call> calls = (List<Call>) arguments[0];
                    return calls.get(0).isRepeated()
                            ? home.call(calls, deadline())
                            : firstTime.apply(calls).thenApply(done -> {
                                throw Proposal.unknown("injected response loss");
                            });
                });
        return new String(
                ProcedureClient.callOnce(() -> losing, List.of(call), deadline())
                        .join()
                        .replies()
                        .get(0),
                UTF_8);
    }

    private static Call count(NamespacedKey key, Command... more) {
        return ProcedureContract.call(List.of(key), data -> {
            long number = data.execute(List.of(new Add(key, 1))).result().number();
            var unused = data.execute(List.of(more));
            return Long.toString(number);
        });
    }

    private Value get(NamespacedKey key) {
        return nodes.get(0).get(key, Consistency.QUORUM).join();
    }

    @Test
    void retryOfAnAppliedScriptReturnsTheOriginalResult() {
        assertEquals("1", call(count(key("done")), calls -> home.call(calls, deadline())));
        assertEquals("1", new String(get(key("done")).bytes(), UTF_8));
    }

    @Test
    void delayedScriptAttemptIsIgnoredAfterItsRetryCompleted() {
        NamespacedKey wanted = key("wanted");
        Call takes = ProcedureContract.call(List.of(wanted), data -> {
            boolean isThere = data.execute(List.of(new Get(wanted))).result().value() != null;
            var unused = data.execute(isThere ? List.of(new Add(key("taken"), 1)) : List.of());
            return String.valueOf(isThere);
        });
        List<Call> late = new ArrayList<>();
        assertEquals("false", call(takes, calls -> CompletableFuture.completedFuture(late.addAll(calls))));
        var unused = nodes.get(0)
                .execute(ServiceTransaction.of(new Put(wanted, new byte[1])), Consistency.QUORUM)
                .join();
        var unusedToo = home.call(late, deadline()).join();
        assertNull(get(key("taken")));
    }

    @Test
    void deleteOnlyScriptIsAcceptedWhenDisksAreFull() {
        NamespacedKey lock = key("released");
        long unused = nodes.get(0)
                .execute(ServiceTransaction.of(new Put(lock, new byte[1])), Consistency.QUORUM)
                .join()
                .result()
                .version();
        List<Boolean> frees = new CopyOnWriteArrayList<>();
        nodes.get(0)
                .listen(
                        (transaction, outcome) -> {
                            if (transaction.commands().size() == 2) { // the delete and its receipt
                                frees.add(transaction.onlyFreesSpace());
                            }
                        },
                        null);
        Call releases = ProcedureContract.call(
                List.of(lock),
                data -> String.valueOf(
                        data.execute(List.of(new Command.Delete(lock))).applied()));
        var unusedToo = nodes.get(0).call(List.of(releases)).join();
        until(() -> !frees.isEmpty());
        assertEquals(List.of(true), frees);
    }

    @Test
    void requestIsNotRetriedAfterAProcessPausePastItsDeadline() {
        AtomicInteger tries = new AtomicInteger();
        NodeHost frozen = (NodeHost) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {NodeHost.class}, (proxy, method, arguments) -> {
                    monotonicOffsetNanos += method.getName().equals("schedule") ? TimeUnit.MINUTES.toNanos(3) : 0;
                    return method.invoke(home.machine(), arguments);
                });
        CompletableFuture<Object> response = Retry.until(
                Deadline.ofRequest(frozen),
                () -> CompletableFuture.completedFuture(
                        tries.getAndIncrement() == 0 ? Attempt.retry() : Attempt.done("sent")),
                () -> Proposal.unknown("too late"));
        assertThrows(CompletionException.class, response::join);
        assertEquals(1, tries.get());
    }

    @Test
    void retriedScriptThatSetATtlReportsAnUnknownOutcome() {
        NamespacedKey lock = key("lock");
        Call takes = count(lock, new SetExpiry(lock, Command.in(3_600_000), SetExpiry.When.ALWAYS));
        CompletionException failure =
                assertThrows(CompletionException.class, () -> call(takes, calls -> home.call(calls, deadline())));
        assertEquals(
                Reason.OUTCOME_UNKNOWN, RemoteShard.toServiceException(failure).reason());
        assertEquals("1", new String(get(lock).bytes(), UTF_8));
    }

    /** Forwards a script that sets a TTL. Its reply passes through {@code inTransit} and arrives late. */
    private CompletableFuture<CallResult> lockWithLateReply(NamespacedKey lock, UnaryOperator<ByteString> inTransit) {
        ShardClient late = new ShardClient(
                (to, request, millis, callback) -> {
                    var unused = ProcedureClient.handle(
                                    home, ((BytesValue) request).getValue().substring(ShardClient.HEADER_BYTES))
                            .thenApplyAsync(inTransit)
                            .thenAccept(
                                    reply -> callback.accept(null, new LateResponseException(BytesValue.of(reply))));
                },
                home.client().group());
        Call takes = count(lock, new SetExpiry(lock, Command.in(60_000), SetExpiry.When.ALWAYS));
        return new ProcedureClient(late, home.leader(), () -> home.member().leader())
                .call(List.of(new Call(takes.keys(), takes.request(), false, lock.hashCode(), false)), deadline());
    }

    @Test
    void lateReplyRenewsTheTtlOfAScript() {
        NamespacedKey lock = key("renewed");
        AtomicLong written = new AtomicLong();
        CallResult result = lockWithLateReply(lock, reply -> {
                    written.set(get(lock).version());
                    return reply;
                })
                .join();
        assertEquals("1", new String(result.replies().get(0), UTF_8));
        assertEquals("1", new String(get(lock).bytes(), UTF_8));
        assertTrue(get(lock).version() > written.get());
    }

    @Test
    void lateReplyIsNotAcknowledgedIfTheLockHasExpiredOrTheLeaderReportsNoTtls() {
        UnaryOperator<ByteString> expires = reply -> {
            monotonicOffsetNanos += TimeUnit.SECONDS.toNanos(61);
            return reply;
        };
        UnaryOperator<ByteString> earlierRelease = reply -> reply.substring(0, 1 + 4 + 4 + 1);
        for (var inTransit : List.of(expires, earlierRelease)) {
            Throwable failure = assertThrows(
                    CompletionException.class, lockWithLateReply(key("lost" + inTransit), inTransit)::join);
            assertEquals(
                    LeaderClient.notRenewed().getMessage(), failure.getCause().getMessage());
        }
    }
}
