package io.stave.server.http.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import io.stave.server.access.Grant.Right;
import io.stave.server.frontend.ServerContext;
import io.stave.server.grpc.v1.AddRequest;
import io.stave.server.grpc.v1.AddResponse;
import io.stave.server.grpc.v1.BatchRequest;
import io.stave.server.grpc.v1.BatchResponse;
import io.stave.server.grpc.v1.DeleteRequest;
import io.stave.server.grpc.v1.DeleteResponse;
import io.stave.server.grpc.v1.DownloadRequest;
import io.stave.server.grpc.v1.GetRequest;
import io.stave.server.grpc.v1.GetResponse;
import io.stave.server.grpc.v1.ListRequest;
import io.stave.server.grpc.v1.Operation;
import io.stave.server.grpc.v1.OperationResult;
import io.stave.server.grpc.v1.PutRequest;
import io.stave.server.grpc.v1.PutResponse;
import io.stave.server.grpc.v1.UploadRequest;
import io.stave.server.grpc.v1.WatchRequest;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpAuthorizer;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.routes.BatchOperations;
import io.stave.server.http.routes.BatchOperations.Kind;
import io.stave.server.http.routes.HashJson;
import io.stave.server.http.routes.KeyReadHandler;
import io.stave.server.http.routes.KeyWriteHandler;
import io.stave.server.http.routes.NonAtomicBatch;
import io.stave.server.http.routes.Representation;
import io.stave.server.http.routes.ValueFinder;
import io.stave.server.metrics.HotKeys;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.ServiceTransaction.Idempotency;
import io.stave.server.service.ServiceTransaction.Outcome;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** Implements the {@code stave.v1.Store} gRPC service. */
public final class GrpcStore {

    /** The path prefix of the service's methods. */
    static final String PATH = "/stave.v1.Store/";

    /** A value is copied into its response message, and the garbage collector may double each copy. */
    private static final long MEMORY_FACTOR = 4;

    private final ServerContext shared;
    private final HttpAuthorizer guard;
    private final HotKeys.Sampler hotKeys;
    private final MemoryQueue memory;
    private final ValueFinder finder;
    private final GrpcStreams streams;
    private final RequestMetrics.Kind get;
    private final RequestMetrics.Kind put;
    private final RequestMetrics.Kind delete;
    private final RequestMetrics.Kind add;
    private final RequestMetrics.Kind batch;
    private final RequestMetrics.Kind changes;
    private final RequestMetrics.Kind list;

    public GrpcStore(
            ServerContext shared,
            HttpAuthorizer guard,
            HotKeys.Sampler hotKeys,
            MemoryQueue memory,
            KeyReadHandler reader,
            KeyWriteHandler writer) {
        this.shared = shared;
        this.memory = memory;
        this.finder = new ValueFinder(shared.memory(), memory);
        this.guard = guard;
        this.hotKeys = hotKeys;
        this.streams = new GrpcStreams(shared, this, reader, writer);
        this.get = shared.requests().kind("grpc", "get");
        this.put = shared.requests().kind("grpc", "put");
        this.delete = shared.requests().kind("grpc", "delete");
        this.add = shared.requests().kind("grpc", "add");
        this.batch = shared.requests().kind("grpc", "batch");
        this.changes = shared.requests().kind("grpc", "changes");
        this.list = shared.requests().kind("grpc", "list");
    }

    void handle(GrpcCall call, String method) {
        Exchange exchange = call.exchange();
        switch (method) {
            case "Get" -> {
                exchange.countAs(get);
                call.receive(GetRequest.parser(), request -> get(call, request));
            }
            case "Download" -> {
                exchange.countAs(get);
                call.receive(DownloadRequest.parser(), request -> streams.download(call, request));
            }
            case "Put" -> {
                exchange.countAs(put);
                call.receive(PutRequest.parser(), request -> put(call, request));
            }
            case "Upload" -> {
                exchange.countAs(put);
                call.receive(UploadRequest.parser(), streams.upload(call));
            }
            case "Delete" -> {
                exchange.countAs(delete);
                call.receive(DeleteRequest.parser(), request -> delete(call, request));
            }
            case "Add" -> {
                exchange.countAs(add);
                call.receive(AddRequest.parser(), request -> add(call, request));
            }
            case "Batch" -> {
                exchange.countAs(batch);
                call.receive(BatchRequest.parser(), request -> batch(call, request));
            }
            case "List" -> {
                exchange.countAs(list);
                call.receive(
                        ListRequest.parser(), request -> new GrpcListing(shared, this, call, memory, request).begin());
            }
            case "Watch" -> {
                exchange.countAs(changes);
                call.receive(
                        WatchRequest.parser(), request -> new GrpcWatch(shared, this, call, memory).begin(request));
            }
            default -> throw new HttpException(501, "NOT_FOUND", "there is no method '" + method + "'");
        }
    }

    /** Authorizes a multi-key request or throws. */
    Namespace admit(GrpcCall call, Right needed, String name) {
        Namespace namespace = name.isEmpty() ? Namespace.DEFAULT : Namespace.of(name);
        guard.admit(call.exchange(), needed, namespace);
        return namespace;
    }

    /** Authorizes a single-key request or throws. */
    NamespacedKey admit(GrpcCall call, Right needed, String namespace, ByteString bytes) {
        return key(call, admit(call, needed, namespace), bytes);
    }

    private NamespacedKey key(GrpcCall call, Namespace namespace, ByteString bytes) {
        NamespacedKey key = NamespacedKey.of(namespace, bytes.toByteArray());
        Exchange exchange = call.exchange();
        exchange.nameAs(() -> exchange.target().path() + " " + new String(key.bytes(), StandardCharsets.UTF_8));
        hotKeys.onRequest(namespace, key);
        return key;
    }

    // Single-key methods.

    private void get(GrpcCall call, GetRequest request) {
        NamespacedKey key = admit(call, Right.READ, request.getNamespace(), request.getKey());
        Predicate<Value> wanted = value -> !request.getWithoutValue() && value.version() != request.getKnownVersion();
        find(call, key, GrpcMessages.consistency(request.getConsistency()), wanted, (value, lag) -> {
            boolean bytes = wanted.test(value);
            if (bytes && value.isChunked()) {
                throw new HttpException(
                        406,
                        "VALUE_TOO_LONG",
                        "the value has " + value.length() + " bytes, too large for one message; use Download");
            }
            call.respond(GetResponse.newBuilder()
                    .setEntry(GrpcMessages.entry(key.bytes(), value, bytes))
                    .setLagMillis(lag)
                    .build());
        });
    }

    /**
     * Reads a value and reserves memory to send it.
     *
     * @param wanted whether its bytes will be sent
     * @param next receives the value and its maximum staleness in milliseconds
     */
    void find(
            GrpcCall call,
            NamespacedKey key,
            Consistency consistency,
            Predicate<Value> wanted,
            ObjLongConsumer<Value> next) {
        AtomicLong lag = new AtomicLong();
        Supplier<CompletableFuture<@Nullable Value>> read = () -> {
            lag.set(lag(consistency));
            return shared.service().get(key, consistency);
        };
        // A hash must be rendered as JSON even to report its length.
        ToLongFunction<@Nullable Value> needed =
                value -> value == null || (value.type() == Value.Type.STRING && !wanted.test(value))
                        ? 0
                        : HashJson.memory(value, MEMORY_FACTOR);
        finder.find(call.exchange(), read, needed, value -> {
            if (value == null) {
                shared.requests().read(false);
                throw GrpcMessages.absent();
            }
            shared.requests().read(true);
            next.accept(value, lag.get());
        });
    }

    /** {@return the maximum staleness of a read made now, in milliseconds} */
    long lag(Consistency consistency) {
        return consistency == Consistency.ONE ? shared.service().lag() : 0;
    }

    private void put(GrpcCall call, PutRequest request) {
        NamespacedKey key = admit(call, Right.WRITE, request.getNamespace(), request.getKey());
        put(call, key, request, GrpcMessages.value(request.getValue()));
    }

    /** Executes a put with the given value in place of the one in the request. */
    void put(GrpcCall call, NamespacedKey key, PutRequest request, byte[] value) {
        Command command = new Command.Put(
                key,
                value,
                Representation.encode(request.getContentType(), request.getContentEncoding()),
                GrpcMessages.expiry(request, shared.service().now()),
                GrpcMessages.condition(request.getCondition()),
                false);
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = once(request.getNamespace(), request.getIdempotencyKey(), request);
        execute(call, command, once, consistency, result -> sendResponse(call, result, consistency));
    }

    /** Sends the result of a put. */
    void sendResponse(GrpcCall call, Result result, Consistency consistency) {
        if (result.status() == Status.HANDED_OFF) {
            call.respond(PutResponse.newBuilder()
                    .setHandedOff(true)
                    .setReplicas((int) result.number())
                    .build());
            return;
        }
        if (!result.done()) {
            throw GrpcMessages.failed(result.value());
        }
        PutResponse.Builder response = PutResponse.newBuilder()
                .setVersion(result.version())
                .setReplicas(shared.service().replicas(consistency));
        if (result.number() != Value.NEVER) {
            response.setExpires(GrpcMessages.timestamp(result.number()));
        }
        call.respond(response.build());
    }

    private static @Nullable Idempotency once(String namespace, String name, MessageLite request) {
        return GrpcMessages.idempotency(
                namespace.isEmpty() ? Namespace.DEFAULT : Namespace.of(namespace), name, request);
    }

    private void execute(
            GrpcCall call,
            Command command,
            @Nullable Idempotency once,
            Consistency consistency,
            Consumer<Result> next) {
        execute(
                call,
                new ServiceTransaction(List.of(command), List.of(), false, once),
                consistency,
                outcome -> next.accept(outcome.result()));
    }

    private void execute(
            GrpcCall call, ServiceTransaction transaction, Consistency consistency, Consumer<Outcome> next) {
        call.exchange().callWithRetry(() -> shared.service().execute(transaction, consistency), next);
    }

    private void delete(GrpcCall call, DeleteRequest request) {
        NamespacedKey key = admit(call, Right.WRITE, request.getNamespace(), request.getKey());
        Command command = new Command.Delete(key, GrpcMessages.condition(request.getCondition()), false);
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = once(request.getNamespace(), request.getIdempotencyKey(), request);
        execute(call, command, once, consistency, result -> {
            if (result.status() == Status.HANDED_OFF) {
                call.respond(DeleteResponse.newBuilder()
                        .setHandedOff(true)
                        .setReplicas((int) result.number())
                        .build());
                return;
            }
            if (result.status() == Status.ABSENT) {
                throw GrpcMessages.absent();
            }
            if (!result.done()) {
                throw GrpcMessages.failed(result.value());
            }
            call.respond(DeleteResponse.newBuilder()
                    .setVersion(result.version())
                    .setReplicas(shared.service().replicas(consistency))
                    .build());
        });
    }

    private void add(GrpcCall call, AddRequest request) {
        NamespacedKey key = admit(call, Right.WRITE, request.getNamespace(), request.getKey());
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = once(request.getNamespace(), request.getIdempotencyKey(), request);
        execute(call, new Command.Add(key, request.getBy()), once, consistency, result -> {
            if (result.status() == Status.OVERFLOW) {
                throw new HttpException(416, "OVERFLOW", "the sum does not fit into 64 bits; nothing was changed");
            }
            if (!result.done()) {
                throw new HttpException(422, "NOT_A_NUMBER", "the value is not a decimal integer");
            }
            call.respond(AddResponse.newBuilder()
                    .setSum(result.number())
                    .setVersion(result.version())
                    .setReplicas(shared.service().replicas(consistency))
                    .build());
        });
    }

    // Multi-key methods.

    private void batch(GrpcCall call, BatchRequest request) {
        Namespace namespace = admit(call, Right.WRITE, request.getNamespace());
        BatchOperations operations = new BatchOperations(namespace);
        for (Operation operation : request.getOperationsList()) {
            add(operations, key(call, namespace, operation.getKey()), operation);
        }
        operations.takeMemory(call.exchange());
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = GrpcMessages.idempotency(namespace, request.getIdempotencyKey(), request);
        if (request.getSeparately()) {
            if (once != null || !operations.requirements().isEmpty()) {
                throw HttpException.invalid("'separately' cannot be combined with a condition or an idempotency_key");
            }
            new NonAtomicBatch(shared.service(), operations.commands(), consistency)
                    .execute(call.exchange(), results -> sendResponse(call, operations, results, consistency));
            return;
        }
        ServiceTransaction transaction =
                new ServiceTransaction(operations.commands(), operations.requirements(), false, once);
        execute(call, transaction, consistency, outcome -> {
            if (!outcome.applied()) {
                throw operations.failed(outcome.failed());
            }
            sendResponse(call, operations, outcome.results(), consistency);
        });
    }

    private void sendResponse(
            GrpcCall call, BatchOperations operations, List<Result> results, Consistency consistency) {
        BatchResponse.Builder response =
                BatchResponse.newBuilder().setReplicas(shared.service().replicas(consistency));
        Iterator<Result> next = results.iterator();
        for (BatchOperations.Operation operation : operations.operations()) {
            long version = operation.kind() == Kind.CHECK ? 0 : next.next().version();
            response.addResults(OperationResult.newBuilder().setVersion(version));
        }
        call.respond(response.build());
    }

    private void add(BatchOperations operations, NamespacedKey key, Operation operation) {
        Condition condition = GrpcMessages.condition(operation.getCondition());
        switch (operation.getOperationCase()) {
            case PUT -> {
                long expiry = operation.hasTtl()
                        ? GrpcMessages.expiry(
                                operation.getTtl(), shared.service().now())
                        : operation.getKeepExpiry() ? Command.KEEP_EXPIRY : Value.NEVER;
                String type = Representation.encode(operation.getContentType(), operation.getContentEncoding());
                byte[] value = GrpcMessages.value(operation.getPut());
                operations.add(
                        Kind.PUT, key, condition, new Command.Put(key, value, type, expiry, Condition.NONE, false));
            }
            case DELETE -> {
                if (!operation.getDelete()) {
                    throw HttpException.invalid(
                            "'delete' is false; leave it out of an operation that only checks its condition");
                }
                operations.add(Kind.DELETE, key, condition, new Command.Delete(key));
            }
            case OPERATION_NOT_SET -> operations.add(Kind.CHECK, key, condition, null);
        }
    }
}
