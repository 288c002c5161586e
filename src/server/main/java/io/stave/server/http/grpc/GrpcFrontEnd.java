package io.stave.server.http.grpc;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import io.stave.server.grpc.health.HealthCheckRequest;
import io.stave.server.grpc.health.HealthCheckResponse;
import io.stave.server.grpc.health.HealthCheckResponse.ServingStatus;
import io.stave.server.grpc.health.HealthOuterClass;
import io.stave.server.grpc.reflection.ErrorResponse;
import io.stave.server.grpc.reflection.FileDescriptorResponse;
import io.stave.server.grpc.reflection.ListServiceResponse;
import io.stave.server.grpc.reflection.Reflection;
import io.stave.server.grpc.reflection.ServerReflectionRequest;
import io.stave.server.grpc.reflection.ServerReflectionResponse;
import io.stave.server.grpc.reflection.ServiceResponse;
import io.stave.server.grpc.v1.Stave;
import io.stave.server.http.exchange.Exchange;
import io.stave.server.http.exchange.HttpAuthorizer;
import io.stave.server.http.exchange.HttpException;
import io.stave.server.http.exchange.MemoryQueue;
import io.stave.server.http.exchange.RequestMemory;
import io.stave.server.http.routes.StatusHandler;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Dispatches gRPC calls to the key-value service and to the standard health and reflection services. */
public final class GrpcFrontEnd {

    /** The path of the health check. */
    public static final String HEALTH = "/grpc.health.v1.Health/Check";

    private static final int NOT_FOUND = 5;
    private static final String REFLECTION = "/ServerReflectionInfo";

    /** File descriptors by file name and by symbol. Initialized on the first reflection request. */
    private static final class Files {
        static final Map<String, FileDescriptor> BY_NAME = new HashMap<>();

        static {
            services().forEach(Files::add);
        }

        private Files() {}

        private static void add(FileDescriptor file) {
            if (BY_NAME.put(file.getName(), file) != null) {
                return;
            }
            file.getDependencies().forEach(Files::add);
            file.getMessageTypes().forEach(type -> add(file, type));
            file.getEnumTypes().forEach(type -> add(file, type));
            for (ServiceDescriptor service : file.getServices()) {
                BY_NAME.put(service.getFullName(), file);
                for (MethodDescriptor method : service.getMethods()) {
                    BY_NAME.put(method.getFullName(), file);
                }
            }
        }

        private static void add(FileDescriptor file, Descriptor type) {
            BY_NAME.put(type.getFullName(), file);
            type.getNestedTypes().forEach(nested -> add(file, nested));
            type.getEnumTypes().forEach(nested -> add(file, nested));
        }

        private static void add(FileDescriptor file, EnumDescriptor type) {
            BY_NAME.put(type.getFullName(), file);
        }
    }

    private final HttpAuthorizer guard;
    private final MemoryQueue memory;
    private final StatusHandler reports;
    private final GrpcStore store;

    public GrpcFrontEnd(HttpAuthorizer guard, MemoryQueue memory, StatusHandler reports, GrpcStore store) {
        this.guard = guard;
        this.memory = memory;
        this.reports = reports;
        this.store = store;
    }

    private static List<FileDescriptor> services() {
        return List.of(Stave.getDescriptor(), HealthOuterClass.getDescriptor(), Reflection.getDescriptor());
    }

    /** Handles a call. A thrown exception becomes the response. */
    public void handle(Exchange exchange) {
        GrpcCall call = new GrpcCall(exchange, memory);
        String path = exchange.target().path();
        if (path.startsWith(GrpcStore.PATH)) {
            guard.identify(exchange); // before receiving any message
            store.handle(call, path.substring(GrpcStore.PATH.length()));
            return;
        }
        switch (path) {
            // Unauthenticated like /readyz, since probes have no token.
            case HEALTH -> call.receive(HealthCheckRequest.parser(), request -> check(call, request.getService()));
            case "/grpc.reflection.v1.ServerReflection" + REFLECTION,
                    // The name that older tools use.
                    "/grpc.reflection.v1alpha.ServerReflection" + REFLECTION -> {
                guard.identify(exchange);
                reflect(call);
            }
            default -> throw new HttpException(501, "NOT_FOUND", "there is no method '" + path + "'");
        }
    }

    private void check(GrpcCall call, String service) {
        if (!service.isEmpty() && !GrpcStore.PATH.equals("/" + service + "/")) {
            throw new HttpException(404, "NOT_FOUND", "there is no service '" + service + "'");
        }
        reports.notReadyReasons(
                call.exchange(),
                reasons -> call.respond(HealthCheckResponse.newBuilder()
                        .setStatus(reasons.isEmpty() ? ServingStatus.SERVING : ServingStatus.NOT_SERVING)
                        .build()));
    }

    private static void reflect(GrpcCall call) {
        call.receive(ServerReflectionRequest.parser(), new GrpcCall.Receiver<>() {
            @Override
            public CompletableFuture<@Nullable Void> message(ServerReflectionRequest request) {
                ServerReflectionResponse response = reflected(request);
                int length = response.getSerializedSize();
                RequestMemory memory = call.exchange().memory();
                if (!memory.tryReserve(length)) {
                    throw MemoryQueue.outOfMemory();
                }
                return call.write(response)
                        .onSuccess(sent -> memory.free(length))
                        .otherwiseEmpty() // a disconnected client is not a failure
                        .toCompletionStage()
                        .<@Nullable Void>thenApply(sent -> null)
                        .toCompletableFuture();
            }

            @Override
            public void end() {
                call.end();
            }
        });
    }

    private static ServerReflectionResponse reflected(ServerReflectionRequest request) {
        ServerReflectionResponse.Builder response = ServerReflectionResponse.newBuilder()
                .setValidHost(request.getHost())
                .setOriginalRequest(request);
        FileDescriptor file = switch (request.getMessageRequestCase()) {
            case FILE_BY_FILENAME -> Files.BY_NAME.get(request.getFileByFilename());
            case FILE_CONTAINING_SYMBOL -> Files.BY_NAME.get(request.getFileContainingSymbol());
            default -> null;
        };
        if (file != null) {
            response.setFileDescriptorResponse(FileDescriptorResponse.newBuilder()
                    .addFileDescriptorProto(file.toProto().toByteString()));
        } else if (request.hasListServices()) {
            ListServiceResponse.Builder names = ListServiceResponse.newBuilder();
            services()
                    .forEach(known -> known.getServices()
                            .forEach(service -> names.addService(
                                    ServiceResponse.newBuilder().setName(service.getFullName()))));
            response.setListServicesResponse(names);
        } else {
            response.setErrorResponse(
                    ErrorResponse.newBuilder().setErrorCode(NOT_FOUND).setErrorMessage("no such file or symbol"));
        }
        return response.build();
    }
}
