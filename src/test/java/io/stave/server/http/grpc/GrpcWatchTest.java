package io.stave.server.http.grpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.WatchRequest;
import io.stave.server.grpc.v1.WatchResponse;
import io.stave.server.run.Server;
import io.stave.server.run.TestServer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code Watch} as seen by a gRPC client with default settings. */
class GrpcWatchTest {

    @TempDir
    private Path directory;

    private static Iterator<WatchResponse> watch(GrpcClient client, String after) {
        return client.read(
                "Watch", WatchRequest.newBuilder().setAfter(after).build(), WatchResponse.getDefaultInstance());
    }

    @Test
    void shutdownEndsTheStreamWithUnavailable() {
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
    void largePageIsSplitAndOnlyItsLastMessageAdvancesTheCursor() {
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
