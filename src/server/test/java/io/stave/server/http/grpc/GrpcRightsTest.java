package io.stave.server.http.grpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Message;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.stave.Durability;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import io.stave.server.grpc.v1.AddRequest;
import io.stave.server.grpc.v1.BatchRequest;
import io.stave.server.grpc.v1.DeleteRequest;
import io.stave.server.grpc.v1.DownloadRequest;
import io.stave.server.grpc.v1.GetRequest;
import io.stave.server.grpc.v1.ListRequest;
import io.stave.server.grpc.v1.ListResponse;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.UploadRequest;
import io.stave.server.lifecycle.FrontEnds;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that each gRPC method requires the correct right in its target namespace. */
class GrpcRightsTest {

    private static final Map<String, Message> READS = Map.of(
            "Get", GetRequest.getDefaultInstance(),
            "Download", DownloadRequest.getDefaultInstance(),
            "List", ListRequest.getDefaultInstance());

    private static final Map<String, Message> CHANGES = Map.of(
            "Put", PutRequest.getDefaultInstance(),
            "Delete", DeleteRequest.getDefaultInstance(),
            "Add", AddRequest.newBuilder().setBy(1).build(),
            "Batch", BatchRequest.getDefaultInstance());

    @TempDir
    private static Path directory;

    private static StandaloneService store;
    private static AccessControl access;
    private static FrontEnds server;

    @BeforeAll
    static void start() throws IOException {
        store = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of());
        access = new AccessControl(directory);
        server = new FrontEnds(store, access);
    }

    @AfterAll
    static void stop() {
        server.close();
        store.close();
    }

    private static GrpcClient client(Grant grant) throws IOException {
        return new GrpcClient(server.httpPort(), "authorization", "Bearer " + access.create(grant));
    }

    private static void assertRejected(GrpcClient client, Map<String, Message> calls) {
        calls.forEach((method, request) -> {
            StatusRuntimeException error = assertThrows(
                    StatusRuntimeException.class,
                    () -> client.read(method, request, PutResponse.getDefaultInstance())
                            .next(),
                    method);
            assertEquals(Code.PERMISSION_DENIED, error.getStatus().getCode(), method + ": " + error);
        });
    }

    private static Code upload(GrpcClient client) {
        UploadRequest first = UploadRequest.newBuilder()
                .setPut(PutRequest.getDefaultInstance())
                .build();
        CompletionException error = assertThrows(
                CompletionException.class,
                () -> client.upload(first, new byte[0], 1).join());
        return ((StatusRuntimeException) error.getCause()).getStatus().getCode();
    }

    @Test
    void readTokenCannotWrite() throws IOException {
        try (GrpcClient reader = client(new Grant("reader", Right.READ, null))) {
            assertRejected(reader, CHANGES);
            assertEquals(Code.PERMISSION_DENIED, upload(reader));
        }
    }

    /** A page is about 3 MB and is read only after the client has consumed the previous one. */
    @Test
    void listStreamEndsWhenItsTokenIsRevoked() throws IOException {
        assertFalse(
                access.create(new Grant("another", Right.READ, null)).isEmpty(),
                "without a second token, revoking would disable authentication");
        for (int i = 0; i < 60; i++) {
            byte[] key = new byte[NamespacedKey.MAX_LENGTH];
            key[0] = (byte) i;
            Command put = new Command.Put(NamespacedKey.of(Namespace.of("long"), key), new byte[0]);
            assertTrue(store.execute(ServiceTransaction.of(put), Consistency.QUORUM)
                    .join()
                    .applied());
        }
        try (GrpcClient leaver = client(new Grant("leaver", Right.READ, null))) {
            ListRequest request = ListRequest.newBuilder().setNamespace("long").build();
            Iterator<ListResponse> pages = leaver.read("List", request, ListResponse.getDefaultInstance());
            assertTrue(pages.next().getEntriesCount() > 0);
            assertTrue(access.delete("leaver"));
            StatusRuntimeException end =
                    assertThrows(StatusRuntimeException.class, () -> pages.forEachRemaining(page -> {}));
            assertEquals(Code.UNAUTHENTICATED, end.getStatus().getCode());
        }
    }

    @Test
    void namespaceTokenIsRejectedInOtherNamespaces() throws IOException {
        try (GrpcClient shop = client(new Grant("shop", Right.ADMIN, Namespace.of("shop")))) {
            assertRejected(shop, CHANGES);
            assertRejected(shop, READS);
            assertEquals(Code.PERMISSION_DENIED, upload(shop));
        }
    }
}
