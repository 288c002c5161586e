package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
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
 * Which part of which bucket, and how to reach it: {@code s3://bucket/prefix?endpoint=https://minio:9000}.
 *
 * @param prefix empty, or ends with a slash
 * @param endpoint where the server is; null for Amazon
 * @param region the region; null for what environment or profile say
 * @param pathStyle whether the bucket is named in the path and not in the host, which all but Amazon know
 * @param role whether credentials come from the machine or container, which are asked over the network for them
 */
record S3Address(
        String bucket,
        String prefix,
        @Nullable URI endpoint,
        @Nullable String region,
        boolean pathStyle,
        boolean role) {

    private static final Set<String> PARAMETERS = Set.of("endpoint", "region", "path-style", "credentials");
    private static final Duration CONNECT = Duration.ofSeconds(5);
    private static final Duration SILENCE = Duration.ofSeconds(20);
    private static final int ATTEMPTS = 4;

    static S3Address parse(String address) {
        try {
            URI uri = URI.create(address);
            String bucket = uri.getRawAuthority();
            if (bucket == null || !bucket.matches("[A-Za-z0-9._-]+")) {
                throw wrong(address, "after s3:// comes the name of a bucket, without user or port");
            }
            Map<String, String> parameters = parameters(uri.getRawQuery(), address);
            String path = uri.getPath().replaceAll("^/+|/+$", "");
            AwsSettings settings = new AwsSettings(System.getenv());
            URI usual = settings.endpoint();
            String endpoint = parameters.getOrDefault("endpoint", usual == null ? "" : usual.toString());
            if (!endpoint.isEmpty() && !endpoint.matches("https?://[^/?#]+(/[^?#]*)?")) {
                throw wrong(address, "an endpoint is http://HOST:PORT or https://HOST:PORT, not " + endpoint);
            }
            String style = parameters.getOrDefault(
                    "path-style",
                    settings.pathStyle().orElse(!endpoint.isEmpty()).toString());
            String credentials = parameters.getOrDefault("credentials", "own");
            if (!style.matches("true|false") || !credentials.matches("own|role")) {
                throw wrong(address, "path-style is true or false, and credentials is own or role");
            }
            return new S3Address(
                    bucket,
                    path.isEmpty() ? "" : path + "/",
                    endpoint.isEmpty() ? null : URI.create(endpoint),
                    parameters.get("region"),
                    style.equals("true"),
                    credentials.equals("role"));
        } catch (IllegalArgumentException e) {
            throw wrong(address, String.valueOf(e.getMessage()));
        }
    }

    private static BackupException wrong(String address, String reason) {
        return new BackupException(Reason.ABSENT, "'" + address + "' is no place for backups: " + reason);
    }

    private static Map<String, String> parameters(@Nullable String query, String address) {
        Map<String, String> parameters = new HashMap<>();
        for (String pair : query == null ? new String[0] : query.split("&")) {
            String[] words = pair.split("=", 2);
            if (words.length != 2 || !PARAMETERS.contains(words[0])) {
                throw wrong(address, "behind the ? there may be endpoint, region, path-style and credentials");
            }
            parameters.put(words[0], URLDecoder.decode(words[1], StandardCharsets.UTF_8));
        }
        return parameters;
    }

    /** For messages. */
    String where() {
        return endpoint == null ? "" : " at " + endpoint;
    }

    S3Client connect() {
        AwsSettings settings = new AwsSettings(System.getenv());
        S3ClientBuilder builder = S3Client.builder()
                .httpClient(UrlConnectionHttpClient.builder()
                        .connectionTimeout(CONNECT)
                        .socketTimeout(SILENCE)
                        .build())
                .region(region == null ? settings.region() : Region.of(region))
                .credentialsProvider(settings.credentials(role))
                .forcePathStyle(pathStyle)
                // Newer forms of checksums, and signatures of pieces, are not known to all servers.
                .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
                .serviceConfiguration(
                        options -> options.chunkedEncodingEnabled(false).expectContinueEnabled(false))
                .overrideConfiguration(options -> options.addExecutionInterceptor(new WholeAnswers())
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
