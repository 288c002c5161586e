package io.stave.server.http.grpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.stave.Durability;
import io.stave.server.access.AccessControl;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.WatchRequest;
import io.stave.server.grpc.v1.WatchResponse;
import io.stave.server.lifecycle.FrontEnds;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.ChangedKeys;
import io.stave.server.service.KeyValueService;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code Watch} as seen by a gRPC client with default settings. */
@Tag("long")
class GrpcWatchTest {

    @TempDir
    private Path directory;

    private static Iterator<WatchResponse> watch(GrpcClient client, String after) {
        return client.read(
                "Watch", WatchRequest.newBuilder().setAfter(after).build(), WatchResponse.getDefaultInstance());
    }

    @Test
    void shutdownEndsAWatchStreamWithUnavailable() {
        Server server = TestServer.in(directory).start();
        try (GrpcClient client = new GrpcClient(server.httpPort())) {
            Iterator<WatchResponse> messages;
            try (server) {
                messages = watch(client, "");
                assertEquals(0, messages.next().getChangesCount());
            }
            StatusRuntimeException end =
                    assertThrows(StatusRuntimeException.class, () -> messages.forEachRemaining(message -> {}));
            assertEquals(Code.UNAVAILABLE, end.getStatus().getCode());
            assertEquals("UNAVAILABLE", GrpcClient.trailer(end, "stave-error"));
        }
    }

    @Test
    void watchResponsesReportTheChangeFeedLag() throws IOException {
        try (StandaloneService store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of());
                FrontEnds server = new FrontEnds(lagging(store, 2_500), new AccessControl(directory));
                GrpcClient client = new GrpcClient(server.httpPort())) {
            assertEquals(2_500, watch(client, "").next().getLagMillis());
        }
    }

    /** A service whose feed lags, as on a node that is cut off from the leader. */
    private static KeyValueService lagging(KeyValueService service, long millis) {
        InvocationHandler handler =
                (proxy, method, arguments) -> method.getName().equals("changes")
                        ? service.changes((ChangedKeys.Query) arguments[0])
                                .thenApply(page -> new ChangedKeys(page.changes(), page.cursor(), page.more(), millis))
                        : method.invoke(service, arguments);
        return (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(), new Class<?>[] {KeyValueService.class}, handler);
    }

    @Test
    void largeWatchPageIsSplitAndOnlyItsLastPartAdvancesTheCursor() {
        try (Server server = TestServer.in(directory).start();
                GrpcClient client = new GrpcClient(server.httpPort())) {
            String start = watch(client, "").next().getCursor();
            List<ByteString> written = new ArrayList<>();
            for (int i = 100; i < 180; i++) {
                ByteString key = ByteString.copyFromUtf8(Integer.toString(i).repeat(20_000));
                var unused = client.call(
                        "Put", PutRequest.newBuilder().setKey(key).build(), PutResponse.getDefaultInstance());
                written.add(key);
            }

            Iterator<WatchResponse> messages = watch(client, start);
            WatchResponse first = messages.next();
            assertTrue(first.getMore());
            assertEquals(start, first.getCursor());
            WatchResponse last = messages.next();
            assertNotEquals(start, last.getCursor());

            List<ByteString> received = new ArrayList<>();
            first.getChangesList().forEach(change -> received.add(change.getKey()));
            last.getChangesList().forEach(change -> received.add(change.getKey()));
            while (received.size() < written.size()) {
                messages.next().getChangesList().forEach(change -> received.add(change.getKey()));
            }
            assertTrue(written.equals(received), "received " + received.size() + " keys");
        }
    }
}
