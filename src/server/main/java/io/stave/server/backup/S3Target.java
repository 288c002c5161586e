package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.BackupTarget;
import io.stave.backup.repository.Checksums;
import io.stave.backup.repository.Repository;
import io.stave.engine.io.FileInput;
import io.stave.engine.io.ReadableFile;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.awscore.AwsResponse;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.GetObjectRequest;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.ListMultipartUploadsResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.MultipartUpload;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * A backup target under a prefix of an S3 or S3-compatible bucket. Every upload carries a {@code Content-MD5}, the
 * checksum that all such servers support, so that data corrupted in transit is rejected.
 */
final class S3Target implements BackupTarget {

    /** Larger files use a multipart upload, whose parts can be retried individually. */
    static final int PART_BYTES = 16 << 20;

    private static final int MAX_PARTS = 10_000;

    /** A connection slower than this is considered broken. */
    private static final int MIN_BYTES_PER_SECOND = 100_000;

    private static final Duration BASE_TIMEOUT = Duration.ofSeconds(15);

    /** More than the SDK's pauses between the attempts of one request, which double from at most a second. */
    private static final Duration MAX_BACKOFF = Duration.ofSeconds(10);

    /** The base timeout for assembling a multipart upload. It grows with the file size. */
    private static final Duration COMPLETION_TIMEOUT = Duration.ofMinutes(1);

    /** HTTP statuses of range requests. */
    private static final int PARTIAL_CONTENT = 206;

    private static final int RANGE_NOT_SATISFIABLE = 416;

    private static final int MIN_COMPLETION_BYTES_PER_SECOND = 5_000_000;
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

    private final S3Address address;
    private final S3Client client;

    private S3Target(S3Address address) {
        this.address = address;
        this.client = address.connect();
    }

    static S3Target of(String address) {
        return new S3Target(S3Address.parse(address));
    }

    /** The timeouts of a request that transfers this many bytes. */
    private static AwsRequestOverrideConfiguration timeoutsFor(long bytes) {
        return AwsRequestOverrideConfiguration.builder()
                .apiCallAttemptTimeout(attemptTimeout(bytes))
                .apiCallTimeout(maxDuration(bytes))
                .build();
    }

    private static Duration attemptTimeout(long bytes) {
        return BASE_TIMEOUT.plusSeconds(bytes / MIN_BYTES_PER_SECOND);
    }

    /** How long such a request takes if all its attempts time out. */
    static Duration maxDuration(long bytes) {
        return attemptTimeout(bytes).multipliedBy(S3Address.ATTEMPTS).plus(MAX_BACKOFF);
    }

    private String key(String name) {
        return address.prefix() + name;
    }

    private static Instant now(AwsResponse response) {
        return response.sdkHttpResponse()
                .firstMatchingHeader("Date")
                .map(date -> ZonedDateTime.parse(date, DateTimeFormatter.RFC_1123_DATE_TIME)
                        .toInstant())
                .orElseGet(Instant::now);
    }

    @Override
    public List<Item> list(String prefix) {
        return list(prefix, null);
    }

    /**
     * Stops at the first page that has an item if {@code maxKeys} is given. Even an empty page may have a successor.
     */
    private List<Item> list(String prefix, @Nullable Integer maxKeys) {
        List<Item> items = new ArrayList<>();
        Set<String> tokens = new HashSet<>();
        String next = null;
        while (true) {
            String from = next;
            ListObjectsV2Response page = call(() -> client.listObjectsV2(request -> request.bucket(address.bucket())
                    .prefix(key(prefix))
                    .maxKeys(maxKeys)
                    .continuationToken(from)
                    .overrideConfiguration(timeoutsFor(0))));
            Instant now = now(page);
            page.contents()
                    .forEach(object -> items.add(new Item(
                            object.key().substring(address.prefix().length()),
                            object.size(),
                            Duration.between(object.lastModified(), now))));
            // Only this flag is reliable: some servers send an empty token with the last page.
            if (!Boolean.TRUE.equals(page.isTruncated()) || (maxKeys != null && !items.isEmpty())) {
                return items;
            }
            next = page.nextContinuationToken();
            if (next == null || next.isEmpty() || !tokens.add(next)) {
                throw truncated(items.size() + " files");
            }
        }
    }

    private BackupException truncated(String listed) {
        return new BackupException(
                Reason.UNREACHABLE,
                this + " cannot be listed completely: the server truncates the listing after " + listed
                        + " without a usable continuation token");
    }

    @Override
    public boolean isEmpty() {
        return list("", 1).isEmpty();
    }

    @Override
    public void put(String name, byte[] content) {
        put(name, () -> new ByteArrayInputStream(content), content.length, new CRC32C());
    }

    @Override
    public long put(String name, ReadableFile file) throws IOException {
        CRC32C crc = new CRC32C();
        long length = file.length();
        if (length <= PART_BYTES) {
            put(name, () -> section(file, 0, length), length, crc);
        } else {
            putParts(name, file, length, crc);
        }
        return crc.getValue();
    }

    @Override
    public boolean isRemote() {
        return true;
    }

    private void putParts(String name, ReadableFile file, long length, CRC32C crc) {
        String upload = call(() -> client.createMultipartUpload(request ->
                        request.bucket(address.bucket()).key(key(name)).overrideConfiguration(timeoutsFor(0)))
                .uploadId());
        try {
            long size = Math.max(PART_BYTES, (length + MAX_PARTS - 1) / MAX_PARTS);
            List<CompletedPart> parts = new ArrayList<>();
            for (long from = 0; from < length; from += size) {
                parts.add(part(name, upload, parts.size() + 1, file, from, Math.min(size, length - from), crc));
            }
            complete(name, upload, parts, length);
        } catch (RuntimeException e) {
            try {
                var unused = client.abortMultipartUpload(request ->
                        request.bucket(address.bucket()).key(key(name)).uploadId(upload));
            } catch (SdkException more) {
                e.addSuppressed(more); // clean() aborts it later
            }
            throw e;
        }
    }

    /**
     * Completes a multipart upload. This may take as long as a copy and outlast the idle connection, so after a timeout
     * the file may still appear.
     */
    private void complete(String name, String upload, List<CompletedPart> parts, long length) {
        try {
            var unused = call(() -> client.completeMultipartUpload(request -> request.bucket(address.bucket())
                    .key(key(name))
                    .uploadId(upload)
                    .multipartUpload(all -> all.parts(parts))
                    .overrideConfiguration(timeoutsFor(length / 10))));
        } catch (BackupException e) {
            long begun = System.nanoTime();
            Duration timeout = COMPLETION_TIMEOUT.plusSeconds(length / MIN_COMPLETION_BYTES_PER_SECOND);
            while (list(name).stream().noneMatch(item -> item.name().equals(name) && item.length() == length)) {
                if (!mayStillComplete(e) || System.nanoTime() - begun > timeout.toNanos()) {
                    throw e;
                }
                LockSupport.parkNanos(POLL_INTERVAL.toNanos());
                if (Thread.currentThread().isInterrupted()) {
                    throw e;
                }
            }
        }
    }

    /** Whether the request timed out, or its retry found that the upload no longer exists. */
    private static boolean mayStillComplete(BackupException e) {
        return e.reason() == Reason.UNREACHABLE
                || (e.getCause() instanceof S3Exception refusal
                        && refusal.awsErrorDetails() != null
                        && "NoSuchUpload".equals(refusal.awsErrorDetails().errorCode()));
    }

    private void put(String name, ContentStreamProvider content, long length, CRC32C crc) {
        String sum = md5(content, crc);
        var unused = call(() -> client.putObject(
                request -> request.bucket(address.bucket())
                        .key(key(name))
                        .contentMD5(sum)
                        .overrideConfiguration(timeoutsFor(length)),
                RequestBody.fromContentProvider(content, length, "application/octet-stream")));
    }

    private CompletedPart part(
            String name, String upload, int number, ReadableFile file, long from, long length, CRC32C crc) {
        ContentStreamProvider content = () -> section(file, from, length);
        String sum = md5(content, crc);
        String tag = call(() -> client.uploadPart(
                        request -> request.bucket(address.bucket())
                                .key(key(name))
                                .uploadId(upload)
                                .partNumber(number)
                                .contentMD5(sum)
                                .overrideConfiguration(timeoutsFor(length)),
                        RequestBody.fromContentProvider(content, length, "application/octet-stream"))
                .eTag());
        return CompletedPart.builder().partNumber(number).eTag(tag).build();
    }

    private static InputStream section(ReadableFile file, long from, long length) {
        return new FileInput(file, from, from + length, () -> {});
    }

    /** Also updates {@code crc}. S3 rejects an upload that differs from the MD5, so both describe the stored bytes. */
    private static String md5(ContentStreamProvider content, CRC32C crc) {
        try (InputStream in = new CheckedInputStream(content.newStream(), crc)) {
            MessageDigest digest = Checksums.digest("MD5");
            Checksums.update(digest, in);
            return Base64.getEncoder().encodeToString(digest.digest());
        } catch (IOException e) {
            throw new BackupException(Reason.NO_CHECKPOINT, "cannot read the checkpoint: " + e.getMessage(), e);
        }
    }

    @Override
    public InputStream open(String name, long from) throws IOException {
        GetObjectRequest.Builder request = GetObjectRequest.builder()
                .bucket(address.bucket())
                .key(key(name))
                .overrideConfiguration(timeoutsFor(0));
        if (from > 0) {
            request.range("bytes=" + from + "-");
        }
        ResponseInputStream<GetObjectResponse> reply;
        try {
            reply = call(() -> client.getObject(request.build()));
        } catch (BackupException e) {
            if (e.getCause() instanceof S3Exception refusal && refusal.statusCode() == RANGE_NOT_SATISFIABLE) {
                return InputStream.nullInputStream();
            }
            throw e;
        }
        boolean isWhole =
                reply.response().sdkHttpResponse().statusCode() != PARTIAL_CONTENT; // some proxies ignore ranges
        try {
            reply.skipNBytes(isWhole ? from : 0);
            return reply;
        } catch (IOException e) {
            reply.close();
            throw e;
        }
    }

    @Override
    public void delete(String name) {
        var unused = call(() -> client.deleteObject(
                request -> request.bucket(address.bucket()).key(key(name)).overrideConfiguration(timeoutsFor(0))));
    }

    @Override
    public void clean() {
        Set<String> markers = new HashSet<>();
        int listed = 0;
        for (ListMultipartUploadsResponse page = uploadsAfter(null, null); ; ) {
            Instant old = now(page).minus(Repository.GRACE_PERIOD);
            listed += page.uploads().size();
            page.uploads().stream()
                    .filter(upload -> upload.initiated().isBefore(old))
                    .forEach(this::abort);
            if (!Boolean.TRUE.equals(page.isTruncated())) {
                return;
            }
            if (page.nextKeyMarker() == null || !markers.add(page.nextKeyMarker() + " " + page.nextUploadIdMarker())) {
                throw truncated(listed + " uploads");
            }
            page = uploadsAfter(page.nextKeyMarker(), page.nextUploadIdMarker());
        }
    }

    private ListMultipartUploadsResponse uploadsAfter(@Nullable String key, @Nullable String upload) {
        return call(() -> client.listMultipartUploads(request -> request.bucket(address.bucket())
                .prefix(address.prefix())
                .keyMarker(key)
                .uploadIdMarker(upload)
                .overrideConfiguration(timeoutsFor(0))));
    }

    private void abort(MultipartUpload upload) {
        var unused = call(() -> client.abortMultipartUpload(request -> request.bucket(address.bucket())
                .key(upload.key())
                .uploadId(upload.uploadId())
                .overrideConfiguration(timeoutsFor(0))));
    }

    private <T> T call(Supplier<T> request) {
        try {
            return request.get();
        } catch (S3Exception e) {
            throw explain(e);
        } catch (SdkClientException e) {
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
                if (cause instanceof BackupException known) {
                    throw known;
                }
            }
            boolean unknown = String.valueOf(e.getMessage()).contains("credentials");
            throw unknown
                    ? new BackupException(
                            Reason.REFUSED,
                            "there are no credentials for " + this + ": "
                                    + new AwsSettings(System.getenv()).whyNoCredentials(),
                            e)
                    : new BackupException(
                            Reason.UNREACHABLE,
                            this + " is unreachable" + address.where() + ": " + cause.getMessage(),
                            e);
        }
    }

    private BackupException explain(S3Exception e) {
        String code = e.awsErrorDetails() == null
                ? ""
                : String.valueOf(e.awsErrorDetails().errorCode());
        String reported = " (" + e.statusCode() + (code.isEmpty() || code.equals("null") ? "" : " " + code) + ")";
        String kind = code.toLowerCase(Locale.ROOT);
        if (kind.contains("full") || kind.contains("quota") || e.statusCode() == 507) {
            return new BackupException(Reason.FULL, this + " has no space left" + reported, e);
        }
        if (kind.equals("nosuchbucket")) {
            return new BackupException(
                    Reason.ABSENT,
                    "there is no bucket '" + address.bucket() + "'" + address.where() + "; create it first",
                    e);
        }
        if (kind.equals("nosuchkey")) {
            return new BackupException(Reason.ABSENT, "a file of the backups in " + this + " no longer exists", e);
        }
        if (kind.equals("invalidobjectstate")) {
            return new BackupException(
                    Reason.REFUSED,
                    "a lifecycle rule has moved files of " + this
                            + " to an archive: restore them from the archive first",
                    e);
        }
        if (e.isClockSkewException()) {
            return new BackupException(
                    Reason.REFUSED,
                    this + " refuses the request" + reported + ": this machine's clock or the server's is wrong",
                    e);
        }
        if (e.statusCode() == 401 || e.statusCode() == 403) {
            return new BackupException(
                    Reason.REFUSED,
                    this + " refuses the request" + reported
                            + ": the credentials are wrong, or lack permission. They need s3:ListBucket, s3:GetObject,"
                            + " s3:PutObject, s3:DeleteObject, s3:ListBucketMultipartUploads and s3:AbortMultipartUpload",
                    e);
        }
        String detail =
                e.awsErrorDetails() == null ? "" : ": " + e.awsErrorDetails().errorMessage();
        return new BackupException(
                e.statusCode() < 500 ? Reason.REFUSED : Reason.UNREACHABLE,
                this + (e.statusCode() < 500 ? " refuses the request" : " keeps failing") + reported + detail,
                e);
    }

    @Override
    public void close() {
        client.close();
    }

    @Override
    public String toString() {
        return "s3://" + address.bucket() + "/" + address.prefix();
    }
}
