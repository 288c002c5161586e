package io.stave.server.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Command.Add;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.Command.Get;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Procedure.Call;
import io.stave.server.service.Procedure.Data;
import io.stave.server.service.ServiceException.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;

/**
 * Contract tests for the guarantees that scripts rely on, in any deployment. Each request may go to a different node.
 * All nodes are in this process, so a request simply names the function to run.
 */
public abstract class ProcedureContract {

    private static final Map<String, Function<Data, String>> FUNCTIONS = new ConcurrentHashMap<>();

    private static final AtomicInteger NUMBER = new AtomicInteger();

    /** The procedure that every server or node under test must register. */
    public static final Procedure PROCEDURE = (request, data) ->
            FUNCTIONS.get(new String(request, UTF_8)).apply(data).getBytes(UTF_8);

    /** The server or node for the next request. */
    protected abstract KeyValueService service();

    private String slot = "";

    @BeforeEach
    void choose(TestInfo test) {
        slot = "{" + test.getTestMethod().orElseThrow().getName()
                + test.getTestClass().orElseThrow().getSimpleName() + "}";
    }

    private NamespacedKey key(String name) {
        return NamespacedKey.of(Namespace.DEFAULT, (slot + name).getBytes(UTF_8));
    }

    /** Creates a call that runs the function. */
    public static Call call(List<NamespacedKey> keys, Function<Data, String> function) {
        String name = "function" + NUMBER.incrementAndGet();
        FUNCTIONS.put(name, function);
        return new Call(keys, name.getBytes(UTF_8), false);
    }

    private CompletableFuture<String> begin(List<NamespacedKey> keys, Function<Data, String> function) {
        return service()
                .call(List.of(call(keys, function)))
                .thenApply(responses -> new String(responses.get(0), UTF_8));
    }

    private String run(List<NamespacedKey> keys, Function<Data, String> function) {
        return begin(keys, function).join();
    }

    private static long add(Data data, NamespacedKey key, long by) {
        return data.execute(List.of(new Add(key, by))).result().number();
    }

    private static String read(Data data, NamespacedKey key) {
        Value value = data.execute(List.of(new Get(key))).result().value();
        return value == null ? "none" : new String(value.bytes(), UTF_8);
    }

    private static void write(Data data, NamespacedKey key, String value) {
        assertTrue(data.execute(List.of(new Put(key, value.getBytes(UTF_8))))
                .result()
                .done());
    }

    private String text(NamespacedKey key) {
        Value value = service().get(key, Consistency.QUORUM).join();
        return value == null ? null : new String(value.bytes(), UTF_8);
    }

    private Result write(Command command) {
        return service()
                .execute(ServiceTransaction.of(command), Consistency.QUORUM)
                .join()
                .result();
    }

    @Test
    void scriptReadsAndCommitsItsOwnWrites() {
        NamespacedKey one = key("one");
        NamespacedKey two = key("two");
        write(new Put(one, "before".getBytes(UTF_8)));
        String seen = run(List.of(one, two), data -> {
            String first = read(data, one);
            write(data, one, "after");
            write(data, two, "new");
            return first + " " + read(data, one) + " " + read(data, two);
        });
        assertEquals("before after new", seen);
        assertEquals("after", text(one));
        assertEquals("new", text(two));
        assertEquals("none", run(List.of(one), data -> {
            data.execute(List.of(new Delete(one)));
            return read(data, one);
        }));
        assertNull(text(one));
    }

    @Test
    void abortedScriptWritesNothing() {
        NamespacedKey one = key("one");
        CompletableFuture<String> failing = begin(List.of(one), data -> {
            write(data, one, "half");
            throw new ServiceException(Reason.VALUE_TOO_LONG, "on purpose");
        });
        CompletionException failure = assertThrows(CompletionException.class, failing::join);
        assertEquals(Reason.VALUE_TOO_LONG, ((ServiceException) failure.getCause()).reason());
        assertNull(text(one));
        assertEquals("done", run(List.of(one), data -> {
            write(data, one, "half");
            data.clear();
            return "done";
        }));
        assertNull(text(one));
    }

    /** A read-modify-write, which would lose any interleaved write. */
    private static String increment(Data data, NamespacedKey key) {
        String before = read(data, key);
        write(data, key, Long.toString(before.equals("none") ? 1 : Long.parseLong(before) + 1));
        return before;
    }

    @Test
    void concurrentScriptIncrementsApplyExactlyOnce() {
        Random random = new Random(7);
        for (int round = 0; round < 3; round++) {
            NamespacedKey counter = key("counter" + round);
            NamespacedKey unnamed = key("unnamed" + round);
            List<CompletableFuture<?>> all = new ArrayList<>();
            AtomicInteger runs = new AtomicInteger();
            int scripts = 0;
            for (int i = 0; i < 200; i++) {
                boolean isScript = random.nextBoolean();
                boolean isNamed = random.nextInt(4) > 0;
                scripts += isScript ? 1 : 0;
                all.add(
                        isScript
                                ? begin(isNamed ? List.of(counter) : List.of(key("x")), data -> {
                                    runs.incrementAndGet();
                                    add(data, unnamed, 1);
                                    return increment(data, counter);
                                })
                                : service().execute(ServiceTransaction.of(new Add(counter, 1)), Consistency.QUORUM));
            }
            all.forEach(CompletableFuture::join);
            assertEquals("200", text(counter));
            assertEquals(Integer.toString(scripts), text(unnamed));
            assertTrue(runs.get() <= 8 * scripts, runs + " runs of " + scripts);
        }
    }

    @Test
    void contentionOnADeclaredKeyRarelyRerunsAScript() {
        NamespacedKey busy = key("busy");
        AtomicInteger runs = new AtomicInteger();
        List<CompletableFuture<?>> all = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            for (int j = 0; j < 10; j++) {
                all.add(service().execute(ServiceTransaction.of(new Add(busy, 1)), Consistency.QUORUM));
            }
            all.add(begin(List.of(busy), data -> {
                runs.incrementAndGet();
                return increment(data, busy);
            }));
        }
        all.forEach(CompletableFuture::join);
        assertEquals("550", text(busy));
        // The first few may conflict with writes that were already in flight.
        assertTrue(runs.get() <= 150, runs + " runs");
    }

    @Test
    void scriptNeverSeesAPartialTransaction() {
        NamespacedKey one = key("one");
        NamespacedKey two = key("two");
        List<CompletableFuture<?>> all = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            ServiceTransaction both =
                    new ServiceTransaction(List.of(new Add(one, 1), new Add(two, -1)), List.of(), false, null);
            all.add(service().execute(both, Consistency.QUORUM));
            all.add(begin(List.of(key("any")), data -> read(data, one) + " " + read(data, two))
                    .thenAccept(seen -> {
                        String[] parts = seen.split(" ");
                        assertEquals(parts[0].equals("none") ? "none" : "-" + parts[0], parts[1]);
                    }));
        }
        all.forEach(CompletableFuture::join);
    }

    @Test
    void scriptCallsOfOneClientApplyInOrder() {
        NamespacedKey list = key("list");
        List<Call> calls = new ArrayList<>();
        for (int i = 0; i < 60; i++) {
            String letter = Character.toString('A' + i);
            // Every third call also uses a second key.
            calls.add(call(i % 3 == 0 ? List.of(list, key("own" + i)) : List.of(list), data -> {
                String before = read(data, list);
                write(data, list, before.equals("none") ? letter : before + letter);
                return letter;
            }));
        }
        StringBuilder responses = new StringBuilder();
        while (!calls.isEmpty()) {
            List<byte[]> next = service().call(calls).join();
            next.forEach(response -> responses.append(new String(response, UTF_8)));
            calls.subList(0, next.size()).clear();
        }
        assertEquals(60, responses.length());
        assertEquals(responses.toString(), text(list));
    }
}
