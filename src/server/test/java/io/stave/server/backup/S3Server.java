package io.stave.server.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.stave.backup.repository.Checksums;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.DigestInputStream;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.function.ToIntFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * A local fake of the S3 features that backups use: one bucket in a directory, with one file per object. It verifies
 * signatures and checksums, and tests can inject faults.
 */
public final class S3Server implements AutoCloseable {

    static {
        // Otherwise, each response stalls for 40 ms between headers and body.
        System.setProperty("sun.net.httpserver.nodelay", "true");
    }

    private static final String BUCKET = "bucket";
    private static final String KEY = "key";
    private static final String SECRET = "secret";

    /** Client properties that override the machine's configuration and prevent credential lookups over the network. */
    public static final Map<String, String> PROPERTIES = Map.of(
            "aws.accessKeyId", KEY,
            "aws.secretAccessKey", SECRET,
            "aws.region", "us-east-1",
            "aws.disableEc2Metadata", "true",
            "aws.configFile", "/nonexistent",
            "aws.sharedCredentialsFile", "/nonexistent");

    /** The error code to send with an injected status. */
    private static final Map<Integer, String> FAULTS = Map.of(507, "XMinioStorageFull", 401, "RequestTimeTooSkewed");

    private static final int PAGE = 10;

    private final Path root;
    private final HttpServer server;
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final AtomicInteger uploads = new AtomicInteger();
    private final Map<String, Map<String, String>> parts = new ConcurrentHashMap<>();

    /** Maps a request like {@code PUT files/…} to an injected status, or to 0 to execute it. */
    public volatile ToIntFunction<String> fault = request -> 0;

    /** The number of response bytes to send before closing the connection. */
    public volatile ToIntFunction<String> cut = request -> Integer.MAX_VALUE;

    /** Rewrites the response to a list request. */
    public volatile UnaryOperator<String> list = response -> response;

    /** The status to return after completing a multipart upload, or 0 for success. */
    public volatile IntSupplier joined = () -> 0;

    /** Starts the server on 127.0.0.1. Port 0 picks a free port. */
    public S3Server(Path root, int port) throws IOException {
        this.root = Files.createDirectories(root);
        this.server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
        server.setExecutor(threads);
        server.createContext("/", this::handle);
        server.start();
    }

    /** Runs a server for manual testing. */
    public static void main(String[] arguments) throws IOException {
        S3Server server = new S3Server(Path.of(arguments[0]), Integer.parseInt(arguments[1]));
        System.out.println(server.address());
    }

    /** The URL to use as backup target. */
    public String address() {
        return "s3://" + BUCKET + "/prefix?endpoint=http://127.0.0.1:"
                + server.getAddress().getPort();
    }

    /** The file that stores an object. */
    Path file(String key) {
        return root.resolve(URLEncoder.encode(key, UTF_8));
    }

    private static final class S3Error extends Exception {
        private static final long serialVersionUID = 1L;
        private final int status;

        S3Error(int status, String code) {
            super(code);
            this.status = status;
        }
    }

    /** Accepts only a limited number of bytes. */
    private static final class Cut extends FilterOutputStream {
        private int left;

        Cut(OutputStream out, int maxBytes) {
            super(out);
            left = maxBytes;
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            out.write(bytes, offset, Math.min(left, length));
            if (length > left) {
                throw new IOException("injected connection failure");
            }
            left -= length;
        }
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            try {
                checkSignature(exchange);
                String[] path = exchange.getRequestURI().getPath().split("/", 3);
                if (!path[1].equals(BUCKET)) {
                    throw new S3Error(404, "NoSuchBucket");
                }
                String key = path.length < 3 ? "" : path[2];
                Map<String, String> query = query(exchange);
                String request = exchange.getRequestMethod() + " " + key + query.keySet();
                exchange.setStreams(null, new Cut(exchange.getResponseBody(), cut.applyAsInt(request)));
                int wanted = fault.applyAsInt(request);
                if (wanted != 0) {
                    throw new S3Error(wanted, FAULTS.getOrDefault(wanted, "InternalError"));
                }
                execute(exchange, key, query);
            } catch (S3Error e) {
                exchange.getRequestBody().transferTo(OutputStream.nullOutputStream());
                send(exchange, e.status, "<Error><Code>" + e.getMessage() + "</Code><Message>no</Message></Error>");
            }
        }
    }

    private void execute(HttpExchange exchange, String key, Map<String, String> query) throws IOException, S3Error {
        switch (exchange.getRequestMethod()) {
            case "GET" -> {
                if (key.isEmpty()) {
                    send(exchange, 200, query.containsKey("uploads") ? listUploads(query) : list.apply(list(query)));
                } else {
                    get(exchange, file(key));
                }
            }
            case "PUT" -> {
                String upload = query.get("uploadId");
                Path file = upload == null ? file(key) : part(upload, query.get("partNumber"));
                exchange.getResponseHeaders().set("ETag", '"' + put(exchange, file) + '"');
                send(exchange, 200, "");
            }
            case "POST" -> {
                if (query.containsKey("uploads")) {
                    String upload = "upload" + uploads.incrementAndGet();
                    parts.put(upload, Map.of("key", key));
                    send(
                            exchange,
                            200,
                            "<InitiateMultipartUploadResult><UploadId>" + upload
                                    + "</UploadId></InitiateMultipartUploadResult>");
                } else {
                    join(exchange, key, query.get("uploadId"));
                }
            }
            case "DELETE" -> {
                if (query.containsKey("uploadId")) {
                    parts.remove(query.get("uploadId"));
                } else {
                    Files.deleteIfExists(file(key));
                }
                exchange.sendResponseHeaders(204, -1);
            }
            default -> throw new S3Error(405, "MethodNotAllowed");
        }
    }

    private Path part(String upload, String number) {
        return root.resolveSibling(root.getFileName() + "-" + upload + "-" + number);
    }

    private String put(HttpExchange exchange, Path file) throws IOException, S3Error {
        MessageDigest md5 = Checksums.digest("MD5");
        MessageDigest sha = Checksums.digest("SHA-256");
        Path temporary = Files.createTempFile(root.toAbsolutePath().getParent(), "put", null);
        try (InputStream in = new DigestInputStream(new DigestInputStream(exchange.getRequestBody(), md5), sha)) {
            Files.copy(in, temporary, StandardCopyOption.REPLACE_EXISTING);
        }
        byte[] sum = md5.digest();
        String content = header(exchange, "X-amz-content-sha256");
        if (!Base64.getEncoder().encodeToString(sum).equals(header(exchange, "Content-MD5"))
                || !content.equals("UNSIGNED-PAYLOAD")
                        && !content.equals(HexFormat.of().formatHex(sha.digest()))) {
            Files.delete(temporary);
            throw new S3Error(400, "BadDigest");
        }
        Files.move(temporary, file, StandardCopyOption.REPLACE_EXISTING);
        return HexFormat.of().formatHex(sum);
    }

    private void join(HttpExchange exchange, String key, String upload) throws IOException, S3Error {
        int status = joined.getAsInt();
        if (!parts.containsKey(upload)) {
            throw new S3Error(404, "NoSuchUpload");
        }
        Path temporary = part(upload, "all");
        try (OutputStream out = Files.newOutputStream(temporary)) {
            for (int number = 1; Files.exists(part(upload, "" + number)); number++) {
                Files.copy(part(upload, "" + number), out);
                Files.delete(part(upload, "" + number));
            }
        }
        Files.move(temporary, file(key));
        parts.remove(upload);
        if (status != 0) {
            throw new S3Error(status, "SlowDown");
        }
        send(exchange, 200, "<CompleteMultipartUploadResult><ETag>all</ETag></CompleteMultipartUploadResult>");
    }

    private static void get(HttpExchange exchange, Path file) throws IOException, S3Error {
        if (!Files.exists(file)) {
            throw new S3Error(404, "NoSuchKey");
        }
        String range = exchange.getRequestHeaders().getFirst("Range");
        long from = range == null ? 0 : Long.parseLong(range.replaceAll("\\D", ""));
        long length = Files.size(file) - from;
        exchange.sendResponseHeaders(range == null ? 200 : 206, length == 0 ? -1 : length);
        try (InputStream in = Files.newInputStream(file)) {
            in.skipNBytes(from);
            in.transferTo(exchange.getResponseBody());
        }
    }

    /** Ordered by id alone. */
    private String listUploads(Map<String, String> query) {
        String after = query.getOrDefault("upload-id-marker", "");
        List<String> rest = parts.keySet().stream()
                .filter(upload -> upload.compareTo(after) > 0)
                .sorted()
                .toList();
        String more = rest.size() <= PAGE
                ? ""
                : "<IsTruncated>true</IsTruncated><NextKeyMarker>key</NextKeyMarker><NextUploadIdMarker>"
                        + rest.get(PAGE - 1) + "</NextUploadIdMarker>";
        return rest.stream()
                .limit(PAGE)
                .map(upload -> "<Upload><Key>" + parts.get(upload).get("key") + "</Key><UploadId>" + upload
                        + "</UploadId><Initiated>2020-01-01T00:00:00Z</Initiated></Upload>")
                .collect(
                        Collectors.joining("", "<ListMultipartUploadsResult>", more + "</ListMultipartUploadsResult>"));
    }

    /** Adds a multipart upload that was interrupted long ago. */
    void abandonUpload() {
        parts.put("upload" + uploads.incrementAndGet(), Map.of("key", "prefix/abandoned"));
    }

    int incompleteUploads() {
        return parts.size();
    }

    private String list(Map<String, String> query) throws IOException {
        String prefix = query.getOrDefault("prefix", "");
        String after = query.getOrDefault("continuation-token", "");
        List<String> keys = new ArrayList<>();
        try (Stream<Path> files = Files.list(root)) {
            files.map(file -> URLDecoder.decode(file.getFileName().toString(), UTF_8))
                    .filter(key -> key.startsWith(prefix) && key.compareTo(after) > 0)
                    .sorted()
                    .forEach(keys::add);
        }
        StringBuilder response = new StringBuilder("<ListBucketResult>");
        List<String> page = keys.subList(0, Math.min(PAGE, keys.size()));
        for (String key : page) {
            Instant time = Files.getLastModifiedTime(file(key)).toInstant();
            response.append("<Contents><Key>" + key + "</Key><LastModified>" + time + "</LastModified><Size>"
                    + Files.size(file(key)) + "</Size></Contents>");
        }
        if (page.size() < keys.size()) {
            response.append("<IsTruncated>true</IsTruncated><NextContinuationToken>" + page.get(PAGE - 1)
                    + "</NextContinuationToken>");
        }
        return response + "</ListBucketResult>";
    }

    private static void send(HttpExchange exchange, int status, String text) throws IOException {
        byte[] bytes = text.getBytes(UTF_8);
        exchange.sendResponseHeaders(status, bytes.length == 0 ? -1 : bytes.length);
        exchange.getResponseBody().write(bytes);
    }

    private static String header(HttpExchange exchange, String name) {
        return Objects.requireNonNullElse(exchange.getRequestHeaders().getFirst(name), "");
    }

    private static Map<String, String> query(HttpExchange exchange) {
        Map<String, String> parameters = new TreeMap<>();
        String query = exchange.getRequestURI().getRawQuery();
        for (String pair : query == null ? new String[0] : query.split("&")) {
            String[] words = (pair + "=").split("=", 2);
            parameters.put(words[0], URLDecoder.decode(words[1].replaceAll("=$", ""), UTF_8));
        }
        return parameters;
    }

    /** Verifies an AWS Signature Version 4. */
    private static void checkSignature(HttpExchange exchange) throws S3Error {
        Map<String, String> fields = Arrays.stream(
                        header(exchange, "Authorization").split("[ ,]+"))
                .filter(field -> field.contains("="))
                .collect(Collectors.toMap(field -> field.split("=")[0], field -> field.split("=", 2)[1]));
        String[] scope = fields.getOrDefault("Credential", "").split("/");
        if (scope.length != 5 || !scope[0].equals(KEY)) {
            throw new S3Error(403, "InvalidAccessKeyId");
        }
        String raw = Objects.requireNonNullElse(exchange.getRequestURI().getRawQuery(), "");
        String query = Arrays.stream(raw.split("&"))
                .filter(pair -> !pair.isEmpty())
                .map(pair -> pair.contains("=") ? pair : pair + "=")
                .sorted()
                .collect(Collectors.joining("&"));
        String headers = Arrays.stream(fields.get("SignedHeaders").split(";"))
                .map(name -> name + ":" + header(exchange, name).strip() + "\n")
                .collect(Collectors.joining());
        String request = String.join(
                "\n",
                exchange.getRequestMethod(),
                exchange.getRequestURI().getRawPath(),
                query,
                headers,
                fields.get("SignedHeaders"),
                header(exchange, "X-amz-content-sha256"));
        String text = String.join(
                "\n",
                "AWS4-HMAC-SHA256",
                header(exchange, "X-amz-date"),
                String.join("/", Arrays.asList(scope).subList(1, 5)),
                Checksums.of(request.getBytes(UTF_8)));
        byte[] key = ("AWS4" + SECRET).getBytes(UTF_8);
        for (int i = 1; i < 5; i++) {
            key = sign(key, scope[i]);
        }
        if (!HexFormat.of().formatHex(sign(key, text)).equals(fields.get("Signature"))) {
            throw new S3Error(403, "SignatureDoesNotMatch");
        }
    }

    private static byte[] sign(byte[] key, String text) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(key, "HmacSHA256"));
            return mac.doFinal(text.getBytes(UTF_8));
        } catch (GeneralSecurityException e) {
            throw new AssertionError(e);
        }
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
