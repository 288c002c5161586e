package io.stave.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import io.stave.cluster.machine.Machine;
import io.stave.replica.Due;
import io.stave.replica.Replica;
import io.stave.replica.form.Answer;
import io.stave.replica.form.TransactionForm;
import io.stave.service.Command.Put;
import io.stave.service.Condition;
import io.stave.service.Key;
import io.stave.service.Namespace;
import io.stave.service.Times;
import io.stave.service.Transaction;
import io.stave.service.Value;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A key follows the time of day, whatever comes between its write and the entry that remembers it. */
class TimeOfDayTest {

    private static final Key KEY = Key.of(Namespace.DEFAULT, new byte[] {1});
    private static final long HOUR = 3_600_000;

    /** Entries that are appended and not applied yet. */
    private final Queue<Task> log = new ArrayDeque<>();

    private Replica replica;
    private GroupContext context;
    private Appender appender;

    @BeforeEach
    void lead(@TempDir Path directory) {
        Node engine = (Node) Proxy.newProxyInstance(
                Node.class.getClassLoader(), new Class<?>[] {Node.class}, (node, method, given) -> {
                    assertEquals("apply", method.getName());
                    log.add((Task) given[0]);
                    return null;
                });
        Machine real = Machine.of(directory);
        Machine machine = (Machine) Proxy.newProxyInstance(
                Machine.class.getClassLoader(),
                new Class<?>[] {Machine.class},
                (proxy, method, given) -> method.getName().equals("nanos") ? 0L : method.invoke(real, given));
        NodeContext node = NodeContext.of(directory, Runnable::run, machine, Map.of(), "");
        node.forms().agreed(Forms.LATEST);
        context = GroupContext.of(GroupContext.HOME, directory, new PeerId("127.0.0.1", 1), node, () -> {});
        replica = new Replica(directory.resolve("data"), unused -> new CompletableFuture<>(), Runnable::run);
        appender = new Appender(context, replica, engine, new ReadIndex(engine));
        context.clock().lead(1);
    }

    @AfterEach
    void close() {
        replica.close();
    }

    private void append(Transaction transaction) {
        var unused = appender.append(TransactionForm.encode(transaction), transaction);
    }

    private void expireAt(long timeOfDay) {
        append(Transaction.of(new Put(KEY, new byte[1], null, timeOfDay, Condition.NONE, false)));
    }

    private void setBehind(long millis) {
        byte[] record = ByteBuffer.allocate(Long.BYTES).putLong(millis).array();
        append(Transaction.of(new Put(Times.BEHIND, record)));
    }

    /** The pass that a leader makes once after each change of the time of day. */
    private void correctAll() {
        replica.correct(context.clock().millis(), Due.beginning()).changes().forEach(this::append);
    }

    private void applyNext() {
        Task entry = log.remove();
        Answer answer = replica.apply(replica.applied() + 1, entry.getData());
        replica.commit();
        ((Proposal) entry.getDone()).applied(answer);
    }

    private void applyAll() {
        while (!log.isEmpty()) {
            applyNext();
        }
    }

    @Test
    void aKeyFollowsThoughThePassCameBeforeItsRecord() {
        setBehind(HOUR);
        expireAt(5 * HOUR);
        applyNext();
        applyNext();
        correctAll();
        applyAll();
        assertEquals(5 * HOUR, replica.get(KEY).expiry());
    }

    @Test
    void aPassDoesNotDeleteTheRecordThatReplacesTheOneItHasRead() {
        expireAt(4 * HOUR);
        applyAll();
        expireAt(5 * HOUR);
        applyNext();
        correctAll();
        applyAll();

        setBehind(HOUR);
        applyAll();
        correctAll();
        applyAll();
        assertEquals(5 * HOUR, replica.get(KEY).expiry());
    }

    @Test
    void aPassDeletesTheRecordOfAKeyThatNoLongerExpires() {
        expireAt(4 * HOUR);
        applyAll();
        expireAt(Value.NEVER);
        applyAll();
        correctAll();
        applyAll();
        assertNull(replica.get(KEY.due()));
    }
}
