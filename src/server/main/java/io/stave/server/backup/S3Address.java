package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.retry.RetryMode;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3ClientBuilder;

/**
 * A parsed S3 target: {@code s3://bucket/prefix?endpoint=https://minio:9000}.
 *
 * @param prefix empty, or ending with a slash
 * @param endpoint the server's URL; null for Amazon
 * @param region null to use the environment or profile
 * @param pathStyle whether to use path-style addressing, which all S3-compatible servers support
 * @param role whether to fetch the instance's or container's credentials over the network
 */
record S3Address(
        String bucket,
        String prefix,
        @Nullable URI endpoint,
        @Nullable String region,
        boolean pathStyle,
        boolean role) {

    private static final Set<String> PARAMETERS = Set.of("endpoint", "region", "path-style", "credentials");
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration SOCKET_TIMEOUT = Duration.ofSeconds(20);
    static final int ATTEMPTS = 4;

    static S3Address parse(String address) {
        try {
            URI uri = URI.create(address);
            String bucket = uri.getRawAuthority();
            if (bucket == null || !bucket.matches("[A-Za-z0-9._-]+")) {
                throw invalid(address, "s3:// must be followed by a bucket name, without user or port");
            }
            Map<String, String> parameters = parameters(uri.getRawQuery(), address);
            String path = uri.getPath().replaceAll("^/+|/+$", "");
            AwsSettings settings = new AwsSettings(System.getenv());
            URI usual = settings.endpoint();
            String endpoint = parameters.getOrDefault("endpoint", usual == null ? "" : usual.toString());
            if (!endpoint.isEmpty() && !endpoint.matches("https?://[^/?#]+(/[^?#]*)?")) {
                throw invalid(address, "the endpoint must be http://HOST:PORT or https://HOST:PORT, not " + endpoint);
            }
            String style = parameters.getOrDefault(
                    "path-style",
                    settings.pathStyle().orElse(!endpoint.isEmpty()).toString());
            String credentials = parameters.getOrDefault("credentials", "own");
            if (!style.matches("true|false") || !credentials.matches("own|role")) {
                throw invalid(address, "path-style must be true or false, and credentials must be own or role");
            }
            return new S3Address(
                    bucket,
                    path.isEmpty() ? "" : path + "/",
                    endpoint.isEmpty() ? null : URI.create(endpoint),
                    parameters.get("region"),
                    style.equals("true"),
                    credentials.equals("role"));
        } catch (IllegalArgumentException e) {
            throw invalid(address, String.valueOf(e.getMessage()));
        }
    }

    private static BackupException invalid(String address, String reason) {
        return new BackupException(Reason.ABSENT, "'" + address + "' is not a valid backup target: " + reason);
    }

    private static Map<String, String> parameters(@Nullable String query, String address) {
        Map<String, String> parameters = new HashMap<>();
        for (String pair : query == null ? new String[0] : query.split("&")) {
            String[] words = pair.split("=", 2);
            if (words.length != 2 || !PARAMETERS.contains(words[0])) {
                throw invalid(address, "the supported parameters are endpoint, region, path-style and credentials");
            }
            parameters.put(words[0], URLDecoder.decode(words[1], StandardCharsets.UTF_8));
        }
        return parameters;
    }

    /** The endpoint as a message suffix. */
    String where() {
        return endpoint == null ? "" : " at " + endpoint;
    }

    S3Client connect() {
        AwsSettings settings = new AwsSettings(System.getenv());
        S3ClientBuilder builder = S3Client.builder()
                .httpClient(UrlConnectionHttpClient.builder()
                        .connectionTimeout(CONNECT_TIMEOUT)
                        .socketTimeout(SOCKET_TIMEOUT)
                        .build())
                .region(region == null ? settings.region() : Region.of(region))
                .credentialsProvider(settings.credentials(role))
                .forcePathStyle(pathStyle)
                // Not all servers support the newer checksum algorithms or chunked signatures.
                .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                .serviceConfiguration(
                        options -> options.chunkedEncodingEnabled(false).expectContinueEnabled(false))
                .overrideConfiguration(options -> options.addExecutionInterceptor(new S3ResponseValidator())
                        .defaultProfileFileSupplier(settings::files)
                        .defaultProfileName(settings.profile())
                        .retryStrategy(
                                AwsRetryStrategy.forRetryMode(RetryMode.STANDARD, settings::files, settings.profile())
                                        .toBuilder()
                                        .maxAttempts(ATTEMPTS)
                                        .build()));
        if (endpoint == null) {
            builder.crossRegionAccessEnabled(true);
        } else {
            builder.endpointOverride(endpoint);
        }
        return AwsSettings.withoutFiles(builder::build);
    }
}
