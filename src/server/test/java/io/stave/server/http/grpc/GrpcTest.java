package io.stave.server.http.grpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import io.stave.server.grpc.health.HealthCheckRequest;
import io.stave.server.grpc.health.HealthCheckResponse;
import io.stave.server.grpc.health.HealthCheckResponse.ServingStatus;
import io.stave.server.grpc.reflection.ServerReflectionRequest;
import io.stave.server.grpc.reflection.ServerReflectionResponse;
import io.stave.server.grpc.v1.AddRequest;
import io.stave.server.grpc.v1.AddResponse;
import io.stave.server.grpc.v1.BatchRequest;
import io.stave.server.grpc.v1.BatchResponse;
import io.stave.server.grpc.v1.Condition;
import io.stave.server.grpc.v1.Consistency;
import io.stave.server.grpc.v1.DeleteRequest;
import io.stave.server.grpc.v1.DeleteResponse;
import io.stave.server.grpc.v1.DownloadRequest;
import io.stave.server.grpc.v1.DownloadResponse;
import io.stave.server.grpc.v1.Entry;
import io.stave.server.grpc.v1.GetRequest;
import io.stave.server.grpc.v1.GetResponse;
import io.stave.server.grpc.v1.ListRequest;
import io.stave.server.grpc.v1.ListResponse;
import io.stave.server.grpc.v1.Operation;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.Stave;
import io.stave.server.grpc.v1.UploadRequest;
import io.stave.server.grpc.v1.WatchRequest;
import io.stave.server.grpc.v1.WatchResponse;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.redis.RawClient;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the gRPC methods with the official client. Each test uses its own keys. */
class GrpcTest {

    @TempDir
    private static Path directory;

    private static Server server;
    private static GrpcClient client;

    @BeforeAll
    static void start() {
        server = TestServer.in(directory)
                .requestsPerSecond(Map.of(Namespace.of("busy"), 1L))
                .start();
        client = new GrpcClient(server.httpPort());
    }

    @AfterAll
    static void stop() {
        client.close();
        server.close();
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static PutRequest.Builder putRequest(String key, String value) {
        return PutRequest.newBuilder().setKey(bytes(key)).setValue(bytes(value));
    }

    private static PutResponse put(PutRequest.Builder request) {
        return client.call("Put", request.build(), PutResponse.getDefaultInstance());
    }

    private static GetResponse get(GetRequest.Builder request) {
        return client.call("Get", request.build(), GetResponse.getDefaultInstance());
    }

    private static Entry get(String key) {
        return get(GetRequest.newBuilder().setKey(bytes(key))).getEntry();
    }

    private static StatusRuntimeException assertRejected(Code status, String error, Runnable call) {
        StatusRuntimeException rejection = assertThrows(StatusRuntimeException.class, call::run);
        assertEquals(status, rejection.getStatus().getCode(), rejection.toString());
        assertEquals(error, GrpcClient.trailer(rejection, "stave-error"), rejection.toString());
        return rejection;
    }

    @Test
    void getReturnsTheValueAndItsMetadata() {
        PutResponse put = put(putRequest("a", "one")
                .setContentType("text/plain")
                .setTtl(Duration.newBuilder().setSeconds(60)));
        assertEquals(1, put.getReplicas());
        Entry found = get("a");
        assertEquals("one", found.getValue().toStringUtf8());
        assertEquals(put.getVersion(), found.getVersion());
        assertEquals("text/plain", found.getContentType());
        assertEquals(put.getExpires(), found.getExpires());
        assertTrue(found.hasExpires());

        assertTrue(put(putRequest("a", "two").setKeepExpiry(true)).hasExpires());
        assertFalse(put(putRequest("a", "three")).hasExpires());
        Entry head = get(GetRequest.newBuilder()
                        .setKey(bytes("a"))
                        .setWithoutValue(true)
                        .setConsistency(Consistency.CONSISTENCY_ONE))
                .getEntry();
        assertEquals(5, head.getLength());
        assertTrue(head.getValue().isEmpty());
        assertTrue(get(GetRequest.newBuilder().setKey(bytes("a")).setKnownVersion(head.getVersion()))
                .getEntry()
                .getValue()
                .isEmpty());
    }

    @Test
    void redisHashIsReturnedAsJsonOverGrpc() throws IOException {
        try (RawClient redis = new RawClient(server.redisPort())) {
            assertEquals(":1", redis.call("HSET", "hash", "name", "lamp"));
        }
        Entry found = get("hash");
        assertEquals("hash", found.getType());
        assertEquals("application/vnd.stave.hash+json", found.getContentType());
        assertEquals(
                "{\"type\":\"hash\",\"fields\":{\"name\":\"lamp\"}}\n",
                found.getValue().toStringUtf8());
        GetRequest.Builder head = GetRequest.newBuilder().setKey(bytes("hash")).setWithoutValue(true);
        assertEquals(found.getValue().size(), get(head).getEntry().getLength());
    }

    @Test
    void conditionalPutFailsIfItsPreconditionDoesNotHold() {
        Condition absent = Condition.newBuilder().setExists(false).build();
        long version = put(putRequest("c", "mine").setCondition(absent)).getVersion();
        StatusRuntimeException rejection = assertRejected(
                Code.ABORTED,
                "PRECONDITION_FAILED",
                () -> put(putRequest("c", "theirs").setCondition(absent)));
        assertEquals(Long.toString(version), GrpcClient.trailer(rejection, "stave-version"));
        put(putRequest("c", "next").setCondition(Condition.newBuilder().setVersion(version)));
        assertEquals("next", get("c").getValue().toStringUtf8());

        DeleteRequest delete = DeleteRequest.newBuilder().setKey(bytes("c")).build();
        assertTrue(client.call("Delete", delete, DeleteResponse.getDefaultInstance())
                        .getVersion()
                > version);
        assertRejected(
                Code.NOT_FOUND,
                "KEY_NOT_FOUND",
                () -> client.call("Delete", delete, DeleteResponse.getDefaultInstance()));
        assertRejected(Code.NOT_FOUND, "KEY_NOT_FOUND", () -> get("c"));
    }

    @Test
    void requestsWithTheSameIdempotencyKeyExecuteOnce() {
        AddRequest add = AddRequest.newBuilder()
                .setKey(bytes("n"))
                .setBy(-3)
                .setIdempotencyKey("once")
                .build();
        AddResponse first = client.call("Add", add, AddResponse.getDefaultInstance());
        assertEquals(-3, first.getSum());
        assertEquals(first, client.call("Add", add, AddResponse.getDefaultInstance()));
        assertEquals("-3", get("n").getValue().toStringUtf8());
        assertRejected(
                Code.FAILED_PRECONDITION,
                "IDEMPOTENCY_KEY_REUSED",
                () -> client.call("Add", add.toBuilder().setBy(1).build(), AddResponse.getDefaultInstance()));
        put(putRequest("word", "x"));
        assertRejected(
                Code.FAILED_PRECONDITION,
                "NOT_A_NUMBER",
                () -> client.call(
                        "Add",
                        AddRequest.newBuilder().setKey(bytes("word")).build(),
                        AddResponse.getDefaultInstance()));
    }

    @Test
    void batchIsAtomic() {
        BatchRequest.Builder batch = BatchRequest.newBuilder()
                .addOperations(Operation.newBuilder().setKey(bytes("b1")).setPut(bytes("x")))
                .addOperations(Operation.newBuilder().setKey(bytes("b2")).setDelete(true))
                .addOperations(Operation.newBuilder()
                        .setKey(bytes("b3"))
                        .setCondition(Condition.newBuilder().setExists(false)));
        BatchResponse done = client.call("Batch", batch.build(), BatchResponse.getDefaultInstance());
        assertEquals(get("b1").getVersion(), done.getResults(0).getVersion());
        assertEquals(0, done.getResults(1).getVersion());
        assertEquals(3, done.getResultsCount());

        BatchRequest separately = BatchRequest.newBuilder()
                .addOperations(batch.getOperations(0))
                .addOperations(batch.getOperations(1))
                .setSeparately(true)
                .build();
        assertEquals(
                2,
                client.call("Batch", separately, BatchResponse.getDefaultInstance())
                        .getResultsCount());

        put(putRequest("b3", "now there"));
        batch.setOperations(0, Operation.newBuilder().setKey(bytes("b1")).setPut(bytes("y")));
        assertRejected(
                Code.ABORTED,
                "PRECONDITION_FAILED",
                () -> client.call("Batch", batch.build(), BatchResponse.getDefaultInstance()));
        assertEquals("x", get("b1").getValue().toStringUtf8());
        BatchRequest unclear = BatchRequest.newBuilder()
                .addOperations(Operation.newBuilder().setKey(bytes("b1")).setDelete(false))
                .build();
        assertRejected(
                Code.INVALID_ARGUMENT,
                "INVALID_REQUEST",
                () -> client.call("Batch", unclear, BatchResponse.getDefaultInstance()));
        assertEquals("x", get("b1").getValue().toStringUtf8());
    }

    private static List<String> list(ListRequest.Builder request) {
        List<String> keys = new ArrayList<>();
        client.read("List", request.setNamespace("lists").build(), ListResponse.getDefaultInstance())
                .forEachRemaining(message -> message.getEntriesList()
                        .forEach(entry -> keys.add(
                                entry.getKey().toStringUtf8() + entry.getValue().toStringUtf8())));
        return keys;
    }

    @Test
    void listReturnsAllKeysAcrossMultiplePages() {
        for (int from = 0; from < 2_500; from += 500) {
            BatchRequest.Builder batch = BatchRequest.newBuilder().setNamespace("lists");
            for (int i = from; i < from + 500; i++) {
                batch.addOperations(Operation.newBuilder()
                        .setKey(bytes(String.format("k%04d", i)))
                        .setPut(bytes("=v")));
            }
            client.call("Batch", batch.build(), BatchResponse.getDefaultInstance());
        }
        List<String> all = list(ListRequest.newBuilder().setPrefix(bytes("k")));
        assertEquals(2_500, all.size());
        assertEquals("k2499", all.get(2_499));
        assertEquals(
                List.of("k0010=v", "k0011=v"),
                list(ListRequest.newBuilder()
                        .setAfter(bytes("k0009"))
                        .setLimit(2)
                        .setValues(true)));
        assertEquals(List.of(), list(ListRequest.newBuilder().setPrefix(bytes("none"))));
        put(putRequest("", "").setNamespace("lists"));
        assertEquals(List.of(""), list(ListRequest.newBuilder().setLimit(1)));
        assertEquals(
                List.of("k0000"),
                list(ListRequest.newBuilder().setAfter(ByteString.EMPTY).setLimit(1)));
    }

    private static byte[] download(DownloadRequest.Builder request) {
        Iterator<DownloadResponse> messages =
                client.read("Download", request.build(), DownloadResponse.getDefaultInstance());
        Entry entry = messages.next().getEntry();
        assertTrue(entry.getVersion() > 0);
        List<ByteString> pieces = new ArrayList<>();
        messages.forEachRemaining(message -> pieces.add(message.getData()));
        return ByteString.copyFrom(pieces).toByteArray();
    }

    @Test
    void valuesOfAnyLengthRoundTripThroughUploadAndDownload() {
        for (int length : new int[] {0, 10, 300_000, 1 << 20, (5 << 20) + 7}) {
            for (int pieces : new int[] {70_001, 1 << 20}) {
                byte[] value = new byte[length];
                new Random(length).nextBytes(value);
                UploadRequest first = UploadRequest.newBuilder()
                        .setPut(PutRequest.newBuilder().setKey(bytes("long")))
                        .setLength(length)
                        .build();
                long version = client.upload(first, value, pieces).join().getVersion();
                DownloadRequest.Builder wanted = DownloadRequest.newBuilder().setKey(bytes("long"));
                assertEquals(
                        version,
                        get(GetRequest.newBuilder().setKey(bytes("long")).setWithoutValue(true))
                                .getEntry()
                                .getVersion());
                assertEquals(ByteString.copyFrom(value), ByteString.copyFrom(download(wanted)));
            }
        }
        assertEquals(
                100,
                download(DownloadRequest.newBuilder()
                                .setKey(bytes("long"))
                                .setOffset(2_000_000)
                                .setLength(100))
                        .length);
        assertRejected(Code.FAILED_PRECONDITION, "VALUE_TOO_LONG", () -> get("long"));
        assertRejected(
                Code.OUT_OF_RANGE,
                "NO_SUCH_RANGE",
                () -> download(
                        DownloadRequest.newBuilder().setKey(bytes("long")).setOffset(1L << 40)));
    }

    @Test
    void uploadWithAFailedPreconditionIsRejected() {
        put(putRequest("taken", "x"));
        UploadRequest first = UploadRequest.newBuilder()
                .setPut(PutRequest.newBuilder()
                        .setKey(bytes("taken"))
                        .setCondition(Condition.newBuilder().setExists(false)))
                .build();
        CompletableFuture<PutResponse> result = client.upload(first, new byte[8 << 20], 1 << 18);
        assertRejected(Code.ABORTED, "PRECONDITION_FAILED", () -> await(result));
        assertEquals("x", get("taken").getValue().toStringUtf8());
    }

    private static void await(CompletableFuture<PutResponse> result) {
        try {
            result.join();
        } catch (CompletionException e) {
            throw (StatusRuntimeException) e.getCause();
        }
    }

    /** Otherwise two clients could both be told that they created the key. */
    @Test
    void uploadPreconditionIsCheckedAgainAtCommit() {
        UploadRequest first = UploadRequest.newBuilder()
                .setPut(PutRequest.newBuilder()
                        .setKey(bytes("lock"))
                        .setCondition(Condition.newBuilder().setExists(false)))
                .build();
        CompletableFuture<PutResponse> result =
                client.upload(first, new byte[3 << 20], 1 << 18, () -> put(putRequest("lock", "other")));
        assertRejected(Code.ABORTED, "PRECONDITION_FAILED", () -> await(result));
        assertEquals("other", get("lock").getValue().toStringUtf8());
    }

    @Test
    void truncatedUploadIsNotStored() {
        UploadRequest first = UploadRequest.newBuilder()
                .setPut(PutRequest.newBuilder().setKey(bytes("cut off")))
                .setLength(3)
                .build();
        CompletableFuture<PutResponse> result = client.upload(first, new byte[2], 1);
        assertRejected(Code.INVALID_ARGUMENT, "INVALID_REQUEST", () -> await(result));
        assertRejected(Code.NOT_FOUND, "KEY_NOT_FOUND", () -> get("cut off"));
    }

    /** All client and server versions must interoperate: lines may be added to the file but never changed. */
    @Test
    void protobufFieldNumbersNeverChange() throws IOException {
        StringBuilder fields = new StringBuilder();
        Stave.getDescriptor()
                .getEnumTypes()
                .forEach(type -> type.getValues()
                        .forEach(value -> fields.append(value.getFullName() + " = " + value.getNumber() + "\n")));
        Stave.getDescriptor()
                .getMessageTypes()
                .forEach(type -> type.getFields()
                        .forEach(field -> fields.append((field.isRepeated() ? "repeated " : "")
                                + field.getType().name().toLowerCase(Locale.ROOT) + " " + field.getFullName() + " = "
                                + field.getNumber() + "\n")));
        Stave.getDescriptor()
                .getServices()
                .get(0)
                .getMethods()
                .forEach(method -> fields.append("rpc "
                        + method.getFullName() + "(" + (method.isClientStreaming() ? "stream " : "")
                        + method.getInputType().getName() + ") returns ("
                        + (method.isServerStreaming() ? "stream " : "")
                        + method.getOutputType().getName() + ")\n"));
        try (InputStream known = GrpcTest.class.getResourceAsStream("grpc-fields.txt")) {
            assertEquals(new String(known.readAllBytes(), StandardCharsets.UTF_8), fields.toString());
        }
    }

    @Test
    void watchStreamsChangesAndResumesFromACursor() {
        WatchRequest.Builder request = WatchRequest.newBuilder().setNamespace("watched");
        Iterator<WatchResponse> messages = client.read("Watch", request.build(), WatchResponse.getDefaultInstance());
        String cursor = messages.next().getCursor();
        put(putRequest("a", "1").setNamespace("watched"));
        assertEquals(bytes("a"), messages.next().getChanges(0).getKey());
        Iterator<WatchResponse> again =
                client.read("Watch", request.setAfter(cursor).build(), WatchResponse.getDefaultInstance());
        assertEquals(bytes("a"), again.next().getChanges(0).getKey());
        Iterator<WatchResponse> values =
                client.read("Watch", request.setValues(true).build(), WatchResponse.getDefaultInstance());
        assertEquals(bytes("1"), values.next().getChanges(0).getEntry().getValue());
    }

    @Test
    void rateLimitErrorSaysWhenToRetry() {
        GetRequest.Builder request =
                GetRequest.newBuilder().setNamespace("busy").setKey(bytes("k"));
        long began = System.nanoTime();
        assertRejected(Code.NOT_FOUND, "KEY_NOT_FOUND", () -> get(request));
        StatusRuntimeException rejection;
        int more = 0; // One more is admitted per second.
        do {
            rejection = assertThrows(StatusRuntimeException.class, () -> get(request));
        } while (rejection.getStatus().getCode() == Code.NOT_FOUND
                && ++more <= (System.nanoTime() - began) / 1_000_000_000);
        StatusRuntimeException last = rejection;
        assertRejected(Code.RESOURCE_EXHAUSTED, "TOO_MANY_REQUESTS", () -> {
            throw last;
        });
        assertEquals("1000", GrpcClient.trailer(rejection, "grpc-retry-pushback-ms"));
    }

    @Test
    void invalidRequestsAreRejected() {
        assertRejected(
                Code.INVALID_ARGUMENT,
                "INVALID_NAMESPACE",
                () -> get(GetRequest.newBuilder().setNamespace("ä ö")));
        assertRejected(
                Code.INVALID_ARGUMENT,
                "VALUE_TOO_LONG",
                () -> put(putRequest("k", "").setValue(ByteString.copyFrom(new byte[(1 << 20) + 1]))));
        assertRejected(
                Code.INVALID_ARGUMENT,
                "VALUE_TOO_LONG",
                () -> put(putRequest("k", "").setValue(ByteString.copyFrom(new byte[3 << 20]))));
        assertRejected(
                Code.UNIMPLEMENTED,
                "NOT_FOUND",
                () -> client.call("Make", GetRequest.getDefaultInstance(), GetResponse.getDefaultInstance()));
        try (GrpcClient page = new GrpcClient(server.httpPort(), "origin", "http://evil.example")) {
            assertRejected(
                    Code.PERMISSION_DENIED,
                    "FOREIGN_ORIGIN",
                    () -> page.call("Get", GetRequest.getDefaultInstance(), GetResponse.getDefaultInstance()));
        }
    }

    @Test
    void healthAndReflectionServicesWork() throws Exception {
        HealthCheckResponse health = client.call(
                "grpc.health.v1.Health/Check",
                HealthCheckRequest.newBuilder().setService("stave.v1.Store").build(),
                HealthCheckResponse.getDefaultInstance());
        assertEquals(ServingStatus.SERVING, health.getStatus());

        CompletableFuture<ServerReflectionResponse> result = new CompletableFuture<>();
        StreamObserver<ServerReflectionRequest> out = client.openBidiStream(
                "grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                ServerReflectionRequest.getDefaultInstance(),
                ServerReflectionResponse.getDefaultInstance(),
                new StreamObserver<>() {
                    @Override
                    public void onNext(ServerReflectionResponse response) {
                        result.complete(response);
                    }

                    @Override
                    public void onError(Throwable failure) {
                        result.completeExceptionally(failure);
                    }

                    @Override
                    public void onCompleted() {}
                });
        out.onNext(ServerReflectionRequest.newBuilder()
                .setFileContainingSymbol("stave.v1.Store.Get")
                .build());
        assertEquals(1, result.get().getFileDescriptorResponse().getFileDescriptorProtoCount());
        out.onCompleted();
    }
}
