package io.stave.server.http.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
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
import io.stave.server.http.exchange.Guard;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.routes.HashJson;
import io.stave.server.http.routes.ManyKeys;
import io.stave.server.http.routes.Operations;
import io.stave.server.http.routes.Operations.Kind;
import io.stave.server.http.routes.Representation;
import io.stave.server.http.routes.ValueFinder;
import io.stave.server.http.routes.ValueReader;
import io.stave.server.http.routes.ValueWriter;
import io.stave.server.metrics.HotKeys;
import io.stave.server.metrics.Requests;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.Result;
import io.stave.server.service.Result.Status;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Idempotency;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import io.stave.server.util.Grant.Right;
import io.stave.server.util.Shared;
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

/** The methods of {@code stave.v1.Store}. */
public final class GrpcStore {

    /** What the paths of the methods begin with. */
    static final String PATH = "/stave.v1.Store/";

    /** A value is there once more in the message that brings it, and the collector may take twice the space. */
    private static final long MEMORY_FACTOR = 4;

    private final Shared shared;
    private final Guard guard;
    private final HotKeys.Listener hotKeys;
    private final MemoryQueue memory;
    private final ValueFinder finder;
    private final GrpcStreams streams;
    private final Requests.Kind get;
    private final Requests.Kind put;
    private final Requests.Kind delete;
    private final Requests.Kind add;
    private final Requests.Kind batch;
    private final Requests.Kind changes;
    private final Requests.Kind list;

    public GrpcStore(
            Shared shared,
            Guard guard,
            HotKeys.Listener hotKeys,
            MemoryQueue memory,
            ValueReader reader,
            ValueWriter writer) {
        this.shared = shared;
        this.memory = memory;
        this.finder = new ValueFinder(memory);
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

    /** Answers a call. */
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

    /** Likewise, for a request about several keys. */
    Namespace admit(GrpcCall call, Right needed, String name) {
        Namespace namespace = name.isEmpty() ? Namespace.DEFAULT : Namespace.of(name);
        guard.admit(call.exchange(), needed, namespace);
        return namespace;
    }

    /** Lets a request about one key in, or refuses it. */
    Key admit(GrpcCall call, Right needed, String namespace, ByteString bytes) {
        return key(call, admit(call, needed, namespace), bytes);
    }

    private Key key(GrpcCall call, Namespace namespace, ByteString bytes) {
        Key key = Key.of(namespace, bytes.toByteArray());
        Exchange exchange = call.exchange();
        exchange.nameAs(() -> exchange.target().path() + " " + new String(key.bytes(), StandardCharsets.UTF_8));
        hotKeys.asked(namespace, key);
        return key;
    }

    // One key.

    private void get(GrpcCall call, GetRequest request) {
        Key key = admit(call, Right.READ, request.getNamespace(), request.getKey());
        Predicate<Value> wanted = value -> !request.getWithoutValue() && value.version() != request.getKnownVersion();
        find(call, key, GrpcMessages.consistency(request.getConsistency()), wanted, (value, lag) -> {
            boolean bytes = wanted.test(value);
            if (bytes && value.isLong()) {
                throw new HttpException(
                        406,
                        "VALUE_TOO_LONG",
                        "the value has " + value.length() + " bytes, too many for one message; get it by Download");
            }
            call.answer(GetResponse.newBuilder()
                    .setEntry(GrpcMessages.entry(key.bytes(), value, bytes))
                    .setLagMillis(lag)
                    .build());
        });
    }

    /**
     * Finds a value, and memory to send it.
     *
     * @param wanted whether its bytes are to be sent
     * @param next gets the value, and for how many milliseconds it may be old
     */
    void find(GrpcCall call, Key key, Consistency consistency, Predicate<Value> wanted, ObjLongConsumer<Value> next) {
        AtomicLong lag = new AtomicLong();
        Supplier<CompletableFuture<@Nullable Value>> read = () -> {
            lag.set(lag(consistency));
            return shared.service().get(key, consistency);
        };
        // Of a hash even the length takes its JSON.
        ToLongFunction<@Nullable Value> needed =
                value -> value == null || value.type() == Value.Type.STRING && !wanted.test(value)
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

    /** {@return for how many milliseconds a read that is made now may have missed writes} */
    long lag(Consistency consistency) {
        return consistency == Consistency.ONE ? shared.service().lag() : 0;
    }

    private void put(GrpcCall call, PutRequest request) {
        Key key = admit(call, Right.WRITE, request.getNamespace(), request.getKey());
        put(call, key, request, GrpcMessages.value(request.getValue()));
    }

    /** Carries out a put; the value is that which is given, and not that of the request. */
    void put(GrpcCall call, Key key, PutRequest request, byte[] value) {
        Command command = new Command.Put(
                key,
                value,
                Representation.kept(request.getContentType(), request.getContentEncoding()),
                GrpcMessages.expiry(request, shared.service().now()),
                GrpcMessages.condition(request.getCondition()),
                false);
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = once(request.getNamespace(), request.getIdempotencyKey(), request);
        execute(call, command, once, consistency, result -> answer(call, result, consistency));
    }

    /** Says what became of a put. */
    void answer(GrpcCall call, Result result, Consistency consistency) {
        if (result.status() == Status.HANDED_OFF) {
            call.answer(PutResponse.newBuilder()
                    .setHandedOff(true)
                    .setReplicas((int) result.number())
                    .build());
            return;
        }
        if (!result.done()) {
            throw GrpcMessages.failed(result.value());
        }
        PutResponse.Builder answer = PutResponse.newBuilder()
                .setVersion(result.version())
                .setReplicas(shared.service().replicas(consistency));
        if (result.number() != Value.NEVER) {
            answer.setExpires(GrpcMessages.timestamp(result.number()));
        }
        call.answer(answer.build());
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
                new Transaction(List.of(command), List.of(), false, once),
                consistency,
                outcome -> next.accept(outcome.result()));
    }

    private void execute(GrpcCall call, Transaction transaction, Consistency consistency, Consumer<Outcome> next) {
        call.exchange().ask(() -> shared.service().execute(transaction, consistency), next);
    }

    private void delete(GrpcCall call, DeleteRequest request) {
        Key key = admit(call, Right.WRITE, request.getNamespace(), request.getKey());
        Command command = new Command.Delete(key, GrpcMessages.condition(request.getCondition()), false);
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = once(request.getNamespace(), request.getIdempotencyKey(), request);
        execute(call, command, once, consistency, result -> {
            if (result.status() == Status.HANDED_OFF) {
                call.answer(DeleteResponse.newBuilder()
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
            call.answer(DeleteResponse.newBuilder()
                    .setVersion(result.version())
                    .setReplicas(shared.service().replicas(consistency))
                    .build());
        });
    }

    private void add(GrpcCall call, AddRequest request) {
        Key key = admit(call, Right.WRITE, request.getNamespace(), request.getKey());
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = once(request.getNamespace(), request.getIdempotencyKey(), request);
        execute(call, new Command.Add(key, request.getBy()), once, consistency, result -> {
            if (result.status() == Status.OVERFLOW) {
                throw new HttpException(416, "OVERFLOW", "the sum does not fit into 64 bits; nothing was changed");
            }
            if (!result.done()) {
                throw new HttpException(422, "NOT_A_NUMBER", "the value is no whole number in decimal digits");
            }
            call.answer(AddResponse.newBuilder()
                    .setSum(result.number())
                    .setVersion(result.version())
                    .setReplicas(shared.service().replicas(consistency))
                    .build());
        });
    }

    // Several keys.

    private void batch(GrpcCall call, BatchRequest request) {
        Namespace namespace = admit(call, Right.WRITE, request.getNamespace());
        Operations operations = new Operations(namespace);
        for (Operation operation : request.getOperationsList()) {
            add(operations, key(call, namespace, operation.getKey()), operation);
        }
        operations.takeMemory(call.exchange());
        Consistency consistency = GrpcMessages.consistency(request.getConsistency());
        Idempotency once = GrpcMessages.idempotency(namespace, request.getIdempotencyKey(), request);
        if (request.getSeparately()) {
            if (once != null || !operations.requirements().isEmpty()) {
                throw HttpException.invalid("with 'separately' there is neither a condition nor an idempotency_key");
            }
            call.exchange()
                    .ask(
                            () -> ManyKeys.executeEach(shared.service(), operations.commands(), consistency),
                            results -> answer(call, operations, results, consistency));
            return;
        }
        Transaction transaction = new Transaction(operations.commands(), operations.requirements(), false, once);
        execute(call, transaction, consistency, outcome -> {
            if (!outcome.applied()) {
                throw operations.failed(outcome.failed());
            }
            answer(call, operations, outcome.results(), consistency);
        });
    }

    private void answer(GrpcCall call, Operations operations, List<Result> results, Consistency consistency) {
        BatchResponse.Builder answer =
                BatchResponse.newBuilder().setReplicas(shared.service().replicas(consistency));
        Iterator<Result> next = results.iterator();
        for (Operations.Operation operation : operations.operations()) {
            long version = operation.kind() == Kind.CHECK ? 0 : next.next().version();
            answer.addResults(OperationResult.newBuilder().setVersion(version));
        }
        call.answer(answer.build());
    }

    private void add(Operations operations, Key key, Operation operation) {
        Condition condition = GrpcMessages.condition(operation.getCondition());
        switch (operation.getOperationCase()) {
            case PUT -> {
                long expiry = operation.hasTtl()
                        ? GrpcMessages.expiry(
                                operation.getTtl(), shared.service().now())
                        : operation.getKeepExpiry() ? Command.KEEP_EXPIRY : Value.NEVER;
                String type = Representation.kept(operation.getContentType(), operation.getContentEncoding());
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
