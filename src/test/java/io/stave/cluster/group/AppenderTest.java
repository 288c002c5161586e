package io.stave.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import io.stave.cluster.machine.Machine;
import io.stave.replica.Replica;
import io.stave.replica.form.Answer;
import io.stave.replica.form.TransactionForm;
import io.stave.service.Command;
import io.stave.service.Command.Put;
import io.stave.service.Condition;
import io.stave.service.Key;
import io.stave.service.Namespace;
import io.stave.service.ServiceException.Reason;
import io.stave.service.Transaction;
import io.stave.service.Transaction.Outcome;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a node that leads gives to the engine, and what it answers when time has gone on. */
class AppenderTest {

    private static final Key KEY = Key.of(Namespace.DEFAULT, new byte[] {1});

    /** A lock for a minute. */
    private static final Transaction LOCK = Transaction.of(
            new Put(KEY, new byte[1], null, Command.in(TimeUnit.MINUTES.toMillis(1)), Condition.ABSENT, false));

    private final Queue<Proposal> proposals = new ArrayDeque<>();
    private long nanos;
    private boolean leads = true;
    private Replica replica;
    private GroupContext context;
    private Appender appender;

    /** An engine whose questions are answered at once, and whose writes when a test wants it. */
    private final Node engine = (Node) Proxy.newProxyInstance(
            Node.class.getClassLoader(),
            new Class<?>[] {Node.class},
            (node, method, given) -> switch (method.getName()) {
                case "apply" -> {
                    proposals.add((Proposal) ((Task) given[0]).getDone());
                    yield null;
                }
                case "readIndex" -> {
                    ((ReadIndexClosure) given[1]).run(Status.OK(), 1, null);
                    yield null;
                }
                case "isLeader" -> leads;
                default -> throw new AssertionError(method);
            });

    @BeforeEach
    void lead(@TempDir Path directory) {
        Machine real = Machine.of(directory);
        Machine machine = (Machine) Proxy.newProxyInstance(
                Machine.class.getClassLoader(),
                new Class<?>[] {Machine.class},
                (proxy, method, given) -> method.getName().equals("nanos") ? nanos : method.invoke(real, given));
        NodeContext node = NodeContext.of(directory, Runnable::run, machine, Map.of(), "");
        context = GroupContext.of(GroupContext.HOME, directory, new PeerId("127.0.0.1", 1), node, () -> {});
        replica = new Replica(directory.resolve("data"), unused -> new CompletableFuture<>(), Runnable::run);
        appender = new Appender(context, replica, engine, new ReadIndex(engine));
        context.clock().lead(1);
    }

    @AfterEach
    void close() {
        replica.close();
    }

    private CompletableFuture<Answer> answerAfter(long seconds) {
        CompletableFuture<Answer> answer = appender.append(TransactionForm.encode(LOCK), LOCK);
        nanos += TimeUnit.SECONDS.toNanos(seconds);
        proposals.remove().applied(Answer.of(new Outcome(true, -1, List.of())));
        return answer;
    }

    /** The next leader may have given it to somebody else by now. */
    @Test
    void aLateAnswerAboutALockIsGivenByWhoStillLeads() {
        assertNull(answerAfter(9).join().refusal());
        leads = false;
        assertNull(answerAfter(0).join().refusal());
        assertEquals(Reason.OUTCOME_UNKNOWN, answerAfter(9).join().refusal().reason());
    }

    /** Its sender has taken the write itself, or told his client that nothing was done. */
    @Test
    void whatItsSenderHasGivenUpDoesNotComeIntoTheLog() {
        byte[] entry = TransactionForm.encode(LOCK);
        TransactionForm.expire(entry, 1);
        CompletableFuture<Answer> answer = appender.append(entry, LOCK);
        assertEquals(0, proposals.size());
        assertNull(answer.join());
    }
}
