package io.stave.server.lifecycle;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.server.access.AccessControl;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.TestServices;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a standalone server whose disk is full or slower than its clients. */
@Tag("long")
class PressureTest {

    private static final int MAX_PENDING_BYTES = 64 << 20;

    private final SimulatedDirectory disk = new SimulatedDirectory();

    @TempDir
    private Path directory;

    private Stave open() {
        return Engine.open(disk, Options.defaults().segmentLength(4096), INLINE);
    }

    @Test
    void fullDiskRejectsWritesUntilDeletesFreeSpace() throws IOException {
        disk.capacity(150_000);
        try (StandaloneService store = TestServices.store(this::open);
                FrontEnds server = new FrontEnds(store, new AccessControl(directory))) {
            String value = "x".repeat(2_000);
            int count = 0;
            HttpResponse<String> response = server.http("PUT", "/kv/0", value);
            while (response.statusCode() == 200) {
                count++;
                response = server.http("PUT", "/kv/" + count, value);
            }
            assertTrue(count > 20, "only " + count);
            assertEquals(507, response.statusCode(), response.body());
            assertTrue(response.body().startsWith("{\"error\":\"DISK_FULL\""), response.body());
            assertEquals(404, server.http("GET", "/kv/" + count, "").statusCode());
            String reply = "+OK"; // some space may have been freed
            for (int i = 0; reply.equals("+OK"); i++) {
                reply = server.redis("SET redis" + i + " " + value).get(0);
            }
            assertTrue(reply.startsWith("-MISCONF "), reply);
            for (int i = 0; i < 10; i++) {
                assertEquals(200, server.http("DELETE", "/kv/" + i, "").statusCode());
            }
            assertEquals(List.of(":1"), server.redis("DEL 10"));
            disk.capacity(300_000);
            assertEquals(200, server.http("PUT", "/kv/more", value).statusCode());
            assertEquals(List.of("+OK"), server.redis("SET more " + value));
            assertEquals(200, server.http("GET", "/kv/" + (count - 1), "").statusCode());
        }
    }

    /** A store whose writes block until the latch is released. */
    private Stave blocked(CountDownLatch go) {
        Stave store = Stave.open(directory.resolve("store"), Options.defaults().durability(Durability.OS));
        return (Stave) Proxy.newProxyInstance(
                Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("apply")) {
                        go.await();
                    }
                    try {
                        return method.invoke(store, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }

    /** Otherwise they would exhaust the memory that all clients share. */
    @Test
    void writesAreRejectedAsBusyWhenTheWriteQueueIsFull() throws Exception {
        CountDownLatch go = new CountDownLatch(1);
        try (StandaloneService store = TestServices.store(() -> blocked(go));
                AutoCloseable unused = go::countDown) {
            ServiceTransaction put =
                    ServiceTransaction.of(new Put(NamespacedKey.of(Namespace.DEFAULT, new byte[1]), new byte[1 << 20]));
            List<CompletableFuture<Outcome>> taken = new ArrayList<>();
            CompletableFuture<Outcome> last = store.execute(put, Consistency.QUORUM);
            while (!last.isCompletedExceptionally()) {
                taken.add(last);
                assertTrue(taken.size() < 2 * (MAX_PENDING_BYTES >> 20), "the write queue is unbounded");
                last = store.execute(put, Consistency.QUORUM);
            }
            assertEquals(Reason.BUSY, reason(last));
            go.countDown();
            taken.forEach(one -> assertTrue(one.join().result().done()));
            assertTrue(store.execute(put, Consistency.QUORUM).join().result().done());
        }
    }

    @Test
    void largeSetOnAStoppedNodeReportsTheRealErrorNotTooLong() throws IOException {
        try (StandaloneService store = TestServices.store(this::open)) {
            KeyValueService stopped = (KeyValueService) Proxy.newProxyInstance(
                    getClass().getClassLoader(), new Class<?>[] {KeyValueService.class}, (proxy, method, arguments) -> {
                        if (method.getName().equals("upload")) {
                            throw new ServiceException(Reason.UNAVAILABLE, "this node was stopped");
                        }
                        return method.invoke(store, arguments);
                    });
            int length = 2 << 20;
            try (FrontEnds server = new FrontEnds(stopped, new AccessControl(directory))) {
                String set = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + length + "\r\n" + "x".repeat(length);
                assertEquals(List.of("-LOADING this node was stopped"), server.redis(set));
            }
        }
    }

    /** Otherwise a client could exhaust memory by repeatedly sending writes and disconnecting. */
    @Test
    void pendingWritesStayChargedToMemoryAfterTheClientDisconnects() throws Exception {
        int length = 100_000;
        CountDownLatch go = new CountDownLatch(1);
        try (StandaloneService store = TestServices.store(() -> blocked(go));
                FrontEnds server = new FrontEnds(store, new AccessControl(directory));
                AutoCloseable unused = go::countDown) {
            for (int i = 0; i < 3; i++) {
                try (Socket client = new Socket(InetAddress.getLoopbackAddress(), server.httpPort())) {
                    String head = "PUT /kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + length + "\r\n\r\n";
                    client.getOutputStream().write((head + "x".repeat(length)).getBytes(US_ASCII));
                    while (server.memory().reserved() < (i + 1) * length) {
                        Thread.onSpinWait();
                    }
                }
            }
            while (server.connections() > 0) {
                Thread.onSpinWait();
            }
            assertTrue(
                    server.memory().reserved() >= 3 * length,
                    () -> "only " + server.memory().reserved());
            go.countDown();
            while (server.memory().reserved() > 0) {
                Thread.onSpinWait();
            }
        }
    }

    /** The first message waits for a client with a zero flow-control window, and the rest queue behind it. */
    @Test
    void grpcMessagesQueuedBehindAnUnreadResponseAreChargedToMemory() throws Exception {
        String preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\6\4\0\0\0\0\0\0\4\0\0\0\0";
        String path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
        String head = "\203\206\4" + (char) path.length() + path + "\1\11localhost\17\20\20application/grpc";
        String messages = "\0\0\0\0\26\32\24stave/v1/stave.proto".repeat(400);
        try (StandaloneService store = TestServices.store(this::open);
                FrontEnds server = new FrontEnds(store, new AccessControl(directory));
                Socket client = new Socket(InetAddress.getLoopbackAddress(), server.httpPort())) {
            String frames = preface + "\0\0" + (char) head.length() + "\1\4\0\0\0\1" + head
                    + "\0" + (char) (messages.length() >> 8) + (char) (messages.length() & 0xFF) + "\0\0\0\0\0\1"
                    + messages;
            client.getOutputStream().write(frames.getBytes(ISO_8859_1));
            while (server.memory().reserved() < messages.length() - MemoryBudget.UNCOUNTED) {
                Thread.onSpinWait();
            }
        }
    }

    private static Reason reason(CompletableFuture<Outcome> refused) {
        try {
            Object unused = refused.join();
        } catch (CompletionException e) {
            return ((ServiceException) e.getCause()).reason();
        }
        throw new AssertionError("the write was accepted");
    }
}
