package io.stave.server.http;

import static java.util.stream.Collectors.toCollection;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.http.exchange.HttpException;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import io.vertx.openapi.contract.OpenAPIContract;
import io.vertx.openapi.validation.ResponseValidator;
import io.vertx.openapi.validation.ValidatableResponse;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the OpenAPI description matches the server exactly. */
@Tag("long")
class OpenApiTest {

    private static final HttpClient CLIENT = HttpClient.newHttpClient();
    private static final Path SOURCES = Path.of("src/server/main/java/io/stave/server/http");
    private static final Set<String> METHODS = Set.of("get", "head", "put", "post", "delete");

    /** Headers that belong to HTTP itself or that only browsers use. */
    private static final Set<String> NOT_DESCRIBED = Set.of(
            "authorization", // a security scheme
            "content-length",
            "transfer-encoding",
            "expect",
            "host",
            "origin",
            "sec-fetch-site",
            "sec-fetch-mode",
            "content-type",
            "connection",
            "date",
            "x-content-type-options",
            "content-security-policy",
            "x-frame-options",
            "referrer-policy",
            "cross-origin-opener-policy",
            "cross-origin-resource-policy",
            "cache-control");

    @TempDir
    private static Path directory;

    private static Server server;
    private static JsonObject description;

    @BeforeAll
    static void start() throws IOException {
        server = TestServer.in(directory).start();
        description = new JsonObject(send("GET", "/api/v1/openapi.json", null).body());
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static HttpResponse<String> send(String method, String path, String body, String... headers) {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://localhost:" + server.httpPort() + path))
                .method(method, body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        try {
            return CLIENT.send(request.build(), BodyHandlers.ofString());
        } catch (IOException | InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    /** Resolves a {@code $ref}, if the node has one. */
    private static JsonObject follow(Object part) {
        JsonObject found = (JsonObject) part;
        String reference = found.getString("$ref");
        if (reference == null) {
            return found;
        }
        JsonObject there = description;
        for (String step : reference.substring(2).split("/")) {
            there = there.getJsonObject(step);
        }
        return there;
    }

    private static Set<String> parameters(JsonObject operation, String place) {
        return operation.getJsonArray("parameters", new io.vertx.core.json.JsonArray()).stream()
                .map(OpenApiTest::follow)
                .filter(parameter -> parameter.getString("in").equals(place))
                .map(parameter -> parameter.getString("name"))
                .collect(toCollection(TreeSet::new));
    }

    private interface Visitor {
        void visit(String path, String method, JsonObject operation);
    }

    private static void forEachOperation(Visitor visitor) {
        JsonObject paths = description.getJsonObject("paths");
        for (String path : paths.fieldNames()) {
            JsonObject item = paths.getJsonObject(path);
            item.fieldNames().stream()
                    .filter(METHODS::contains)
                    .forEach(method -> visitor.visit(path, method, item.getJsonObject(method)));
        }
    }

    private static Set<String> set(Stream<String> texts) {
        return texts.collect(toCollection(TreeSet::new));
    }

    private static Set<String> find(String pattern, String text) {
        return Pattern.compile(pattern)
                .matcher(text)
                .results()
                .map(found -> found.group(1))
                .collect(toCollection(TreeSet::new));
    }

    private static String sources() throws IOException {
        StringBuilder text = new StringBuilder();
        try (Stream<Path> files = Files.walk(SOURCES)) {
            for (Path file : (Iterable<Path>) files.filter(Files::isRegularFile).sorted()::iterator) {
                // The OpenAPI document does not cover gRPC.
                if (!file.getFileName().toString().startsWith("Grpc")) {
                    text.append(Files.readString(file));
                }
            }
        }
        return text.toString();
    }

    @Test
    void everyPathAndMethodIsInTheOpenApiSpec() throws IOException {
        Set<String> known = find("case \"(/[^\"]+)\"", Files.readString(SOURCES.resolve("HttpFrontEnd.java")));
        known.addAll(List.of("/kv/{key}", "/api/v1/keys", "/api/v1/keys/{key}", "/api/v1/openapi.json"));
        JsonObject paths = description.getJsonObject("paths");
        assertEquals(known, new TreeSet<>(paths.fieldNames()));
        for (String path : known) {
            HttpResponse<String> rejection = send("PATCH", path.replace("{key}", "k"), null);
            assertEquals(405, rejection.statusCode(), path);
            assertEquals(
                    new TreeSet<>(Arrays.asList(
                            rejection.headers().firstValue("Allow").orElse("").split(", "))),
                    paths.getJsonObject(path).fieldNames().stream()
                            .map(method -> method.toUpperCase(Locale.ROOT))
                            .collect(toCollection(TreeSet::new)),
                    path);
        }
    }

    @Test
    void everyQueryParameterIsInTheOpenApiSpec() {
        forEachOperation((path, method, operation) -> {
            if (method.equals("head")) {
                return; // its response has no error body, and it is served like GET
            }
            if (path.equals("/readyz")) {
                // Probes ignore unknown parameters, which monitors add to defeat caches.
                assertEquals(Set.of("exclude"), parameters(operation, "query"));
                return;
            }
            String rejection = send(method.toUpperCase(Locale.ROOT), path.replace("{key}", "k") + "?tll=1", "x")
                    .body();
            Matcher known = Pattern.compile("unknown parameter 'tll'; allowed: ([a-z0-9, ]+)\"")
                    .matcher(rejection);
            assertEquals(
                    known.find() ? new TreeSet<>(Arrays.asList(known.group(1).split(", "))) : Set.of(),
                    parameters(operation, "query"),
                    method + " " + path);
        });
    }

    @Test
    void everyRequestHeaderIsInTheOpenApiSpec() throws IOException {
        String sources = sources();
        Set<String> read = new TreeSet<>();
        for (String name : find("\\bheader\\(([A-Za-z_.]+)\\)", sources)) {
            String literal = find(" " + name + " = HttpHeaders.createOptimized\\(\"([^\"]+)\"\\)", sources).stream()
                    .findFirst()
                    .orElse(name.replace("HttpHeaders.", "").replace('_', '-').toLowerCase(Locale.ROOT));
            read.add(literal);
        }
        Set<String> described = new TreeSet<>(Set.of("content-type")); // for a put
        read.removeAll(NOT_DESCRIBED);
        read.remove("content-range"); // a put with this header is rejected
        read.add("content-type");
        forEachOperation((path, method, operation) ->
                parameters(operation, "header").forEach(name -> described.add(name.toLowerCase(Locale.ROOT))));
        assertEquals(read, described);
    }

    @Test
    void everyErrorCodeIsInTheOpenApiSpec() throws IOException {
        Set<String> known = new TreeSet<>(Set.of("503 NOT_READY"));
        Matcher made = Pattern.compile("new HttpException\\(\\s*(\\d+),\\s*\"([A-Z_]+)\"")
                .matcher(sources());
        while (made.find()) {
            known.add(made.group(1) + " " + made.group(2));
        }
        for (Reason reason : Reason.values()) {
            if (reason != Reason.MOVED) { // internal to the cluster
                HttpException rejection = HttpException.of(new ServiceException(reason, ""));
                known.add(rejection.status() + " " + rejection.code());
            }
        }
        Set<String> described = new TreeSet<>();
        JsonObject errors = description.getJsonObject("x-errors");
        errors.fieldNames()
                .forEach(status ->
                        errors.getJsonObject(status).fieldNames().forEach(code -> described.add(status + " " + code)));
        assertEquals(known, described);
        assertEquals(
                set(described.stream().map(error -> error.substring(4))),
                set(follow(new JsonObject().put("$ref", "#/components/schemas/Error/properties/error"))
                        .getJsonArray("enum")
                        .stream()
                        .map(String::valueOf)));
    }

    /** Exercises each operation until all its documented responses have been seen. */
    @Test
    void responsesMatchTheOpenApiSchema() {
        Vertx vertx = Vertx.vertx();
        try {
            // The validator does not support wildcard media types.
            String narrowed = description.encode().replace("*/*", "application/octet-stream");
            OpenAPIContract contract = OpenAPIContract.from(vertx, new JsonObject(narrowed))
                    .toCompletionStage()
                    .toCompletableFuture()
                    .join();
            ObservedResponses observed = new ObservedResponses(ResponseValidator.create(vertx, contract));
            for (String path : List.of("/kv/", "/api/v1/keys/")) {
                String name = path.equals("/kv/") ? "Value" : "Entry";
                observed.of("put" + name, "PUT", path + "a?ttl=1h", "text", "Content-Type", "text/plain");
                observed.of("put" + name, "PUT", path + "a?ttl=1h", "text", "If-None-Match", "*");
                for (String method : List.of("GET", "HEAD")) {
                    String id = method.toLowerCase(Locale.ROOT) + name;
                    String[] one = {"X-Consistency-Level", "one", "Accept", "application/octet-stream"};
                    observed.of(id, method, path + "a", null, one);
                    observed.of(id, method, path + "a", null);
                    observed.of(id, method, path + "a", null, "If-None-Match", "*", "X-Consistency-Level", "one");
                    observed.of(id, method, path + "a", null, "If-Match", "\"0\"");
                    observed.of(id, method, path + "none", null, "X-Consistency-Level", "one");
                    if (method.equals("GET")) {
                        one = Arrays.copyOf(one, 6);
                        one[4] = "Range";
                        one[5] = "bytes=0-1";
                        observed.of(id, method, path + "a", null, one);
                        one[5] = "bytes=9-";
                        observed.of(id, method, path + "a", null, one);
                    }
                    if (name.equals("Entry")) {
                        send("PUT", "/kv/long", "x".repeat((1 << 20) + 1));
                        observed.of(id, method, path + "long", null);
                    }
                }
                observed.of("delete" + name, "DELETE", path + "a", null, "If-Match", "\"0\"");
                observed.of("delete" + name, "DELETE", path + "a", null);
                observed.of("delete" + name, "DELETE", path + "a", null);
            }
            String batch = "[{\"op\":\"put\",\"key\":\"b\",\"value\":\"\"},{\"op\":\"delete\",\"key\":\"c\"},"
                    + "{\"op\":\"check\",\"key\":\"d\",\"if\":\"absent\"}]";
            observed.of("batch", "POST", "/api/v1/batch", batch);
            observed.of("batch", "POST", "/api/v1/batch", batch.replace("absent", "present"));
            observed.of("checkpoint", "POST", "/api/v1/checkpoint", null);
            forEachOperation((path, method, operation) -> {
                if (!path.contains("{") && !method.equals("post")) {
                    observed.of(
                            operation.getString("operationId"),
                            method.toUpperCase(Locale.ROOT),
                            path,
                            null,
                            "X-Consistency-Level",
                            "one");
                }
            });
            observed.check();
        } finally {
            vertx.close().toCompletionStage().toCompletableFuture().join();
        }
    }

    /** The responses and headers seen for each operation. */
    private static final class ObservedResponses {
        private final ResponseValidator validator;
        private final Map<String, Set<String>> seen = new TreeMap<>();

        ObservedResponses(ResponseValidator validator) {
            this.validator = validator;
        }

        void of(String operation, String method, String path, String body, String... headers) {
            HttpResponse<String> response = send(method, path, body, headers);
            Set<String> names = seen.computeIfAbsent(operation + " " + response.statusCode(), first -> new TreeSet<>());
            response.headers().map().keySet().forEach(name -> names.add(name.toLowerCase(Locale.ROOT)));
            String type = response.headers().firstValue("Content-Type").orElse("");
            if (type.startsWith("application/json") && !response.body().isEmpty()) {
                Map<String, String> given = new HashMap<>();
                response.headers().map().forEach((name, values) -> given.put(name, values.get(0)));
                Object unused = validator
                        .validate(
                                ValidatableResponse.create(
                                        response.statusCode(),
                                        given,
                                        Buffer.buffer(response.body()),
                                        "application/json"),
                                operation)
                        .toCompletionStage()
                        .toCompletableFuture()
                        .join();
            }
        }

        void check() {
            Map<String, Set<String>> described = new TreeMap<>();
            forEachOperation((path, method, operation) -> {
                JsonObject responses = operation.getJsonObject("responses");
                for (String status : responses.fieldNames()) {
                    // A 202 requires a leaderless cluster; see ClusterCommandTest.
                    if (!Set.of("default", "503", "202").contains(status)) {
                        Set<String> names = new TreeSet<>();
                        follow(responses.getValue(status))
                                .getJsonObject("headers", new JsonObject())
                                .fieldNames()
                                .forEach(name -> names.add(name.toLowerCase(Locale.ROOT)));
                        described.put(operation.getString("operationId") + " " + status, names);
                    }
                }
            });
            seen.values().forEach(names -> names.removeAll(NOT_DESCRIBED));
            assertEquals(described, seen);
        }
    }
}
