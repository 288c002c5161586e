package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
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
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * A part of a bucket of S3, or of whatever speaks its protocol. Each request carries a checksum of its content, in the
 * form that all of these know, so that the target refuses what does not arrive as it was read.
 */
final class S3Target implements Target {

    /** Longer files are sent in several requests, of which each can be repeated alone. */
    static final int PART = 16 << 20;

    private static final int MOST_PARTS = 10_000;

    /** A connection that is slower than this many bytes a second counts as broken. */
    private static final int SLOWEST = 100_000;

    private static final Duration ANSWER = Duration.ofSeconds(15);

    /** How long to wait for a file whose parts are being put together, and how many bytes of it a second are few. */
    private static final Duration JOINED = Duration.ofMinutes(1);

    /** The statuses of what a file has from a position on, and if it has nothing there. */
    private static final int PART_OF_IT = 206;

    private static final int NOTHING_BEHIND = 416;

    private static final int COPIED = 5_000_000;
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private final S3Address address;
    private final S3Client client;

    private S3Target(S3Address address) {
        this.address = address;
        this.client = address.connect();
    }

    static S3Target of(String address) {
        return new S3Target(S3Address.parse(address));
    }

    /** How long a request may take that sends or fetches so many bytes. */
    private static AwsRequestOverrideConfiguration within(long bytes) {
        Duration once = ANSWER.plusSeconds(bytes / SLOWEST);
        return AwsRequestOverrideConfiguration.builder()
                .apiCallAttemptTimeout(once)
                .apiCallTimeout(once.multipliedBy(2))
                .build();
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
        return call(() -> {
            List<Item> items = new ArrayList<>();
            Set<String> tokens = new HashSet<>();
            String next = null;
            boolean more = true;
            while (more) {
                String from = next;
                ListObjectsV2Response page = client.listObjectsV2(request -> request.bucket(address.bucket())
                        .prefix(key(prefix))
                        .continuationToken(from)
                        .overrideConfiguration(within(0)));
                Instant now = now(page);
                page.contents()
                        .forEach(object -> items.add(new Item(
                                object.key().substring(address.prefix().length()),
                                object.size(),
                                Duration.between(object.lastModified(), now))));
                next = page.nextContinuationToken();
                // This alone says whether there is more: some servers send an empty token with the last page.
                more = Boolean.TRUE.equals(page.isTruncated());
                if (more && (next == null || next.isEmpty() || !tokens.add(next))) {
                    throw new BackupException(
                            Reason.UNREACHABLE,
                            this + " does not list all that is there: the server cuts the list off after "
                                    + items.size() + " files, and does not say how to go on");
                }
            }
            return items;
        });
    }

    @Override
    public boolean isEmpty() {
        return call(() -> client.listObjectsV2(request -> request.bucket(address.bucket())
                        .prefix(address.prefix())
                        .maxKeys(1)
                        .overrideConfiguration(within(0))))
                .contents()
                .isEmpty();
    }

    @Override
    public void put(String name, byte[] content) {
        put(name, () -> new ByteArrayInputStream(content), content.length);
    }

    @Override
    public void put(String name, Path file) throws IOException {
        long length = Files.size(file);
        try {
            if (length <= PART) {
                put(name, () -> section(file, 0, length), length);
            } else {
                putParts(name, file, length);
            }
        } catch (Gone e) {
            throw e.file;
        }
    }

    private void putParts(String name, Path file, long length) {
        String upload = call(() -> client.createMultipartUpload(request ->
                        request.bucket(address.bucket()).key(key(name)).overrideConfiguration(within(0)))
                .uploadId());
        try {
            long size = Math.max(PART, (length + MOST_PARTS - 1) / MOST_PARTS);
            List<CompletedPart> parts = new ArrayList<>();
            for (long from = 0; from < length; from += size) {
                parts.add(part(name, upload, parts.size() + 1, file, from, Math.min(size, length - from)));
            }
            complete(name, upload, parts, length);
        } catch (RuntimeException e) {
            try {
                var unused = client.abortMultipartUpload(request ->
                        request.bucket(address.bucket()).key(key(name)).uploadId(upload));
            } catch (SdkException more) {
                e.addSuppressed(more); // clean() does it some day
            }
            throw e;
        }
    }

    /**
     * Has the target put the parts together. That may take as long as a copy, and longer than a connection lasts on
     * which nothing is said: then the file is there some time after the answer was given up.
     */
    private void complete(String name, String upload, List<CompletedPart> parts, long length) {
        try {
            var unused = call(() -> client.completeMultipartUpload(request -> request.bucket(address.bucket())
                    .key(key(name))
                    .uploadId(upload)
                    .multipartUpload(all -> all.parts(parts))
                    .overrideConfiguration(within(length / 10))));
        } catch (BackupException e) {
            long begun = System.nanoTime();
            Duration patience = JOINED.plusSeconds(length / COPIED);
            while (list(name).stream().noneMatch(item -> item.name().equals(name) && item.length() == length)) {
                if (!mayBeAtWork(e) || System.nanoTime() - begun > patience.toNanos()) {
                    throw e;
                }
                LockSupport.parkNanos(PAUSE.toNanos());
                if (Thread.currentThread().isInterrupted()) {
                    throw e;
                }
            }
        }
    }

    /** Whether the target has not answered, or says to a second request that there is nothing left to do. */
    private static boolean mayBeAtWork(BackupException e) {
        return e.reason() == Reason.UNREACHABLE
                || e.getCause() instanceof S3Exception refusal
                        && refusal.awsErrorDetails() != null
                        && "NoSuchUpload".equals(refusal.awsErrorDetails().errorCode());
    }

    private void put(String name, ContentStreamProvider content, long length) {
        String sum = md5(content);
        var unused = call(() -> client.putObject(
                request -> request.bucket(address.bucket())
                        .key(key(name))
                        .contentMD5(sum)
                        .overrideConfiguration(within(length)),
                RequestBody.fromContentProvider(content, length, "application/octet-stream")));
    }

    private CompletedPart part(String name, String upload, int number, Path file, long from, long length) {
        ContentStreamProvider content = () -> section(file, from, length);
        String sum = md5(content);
        String tag = call(() -> client.uploadPart(
                        request -> request.bucket(address.bucket())
                                .key(key(name))
                                .uploadId(upload)
                                .partNumber(number)
                                .contentMD5(sum)
                                .overrideConfiguration(within(length)),
                        RequestBody.fromContentProvider(content, length, "application/octet-stream"))
                .eTag());
        return CompletedPart.builder().partNumber(number).eTag(tag).build();
    }

    /** A file that is to be sent is not there any more. */
    private static final class Gone extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private final NoSuchFileException file;

        Gone(NoSuchFileException file) {
            super(file);
            this.file = file;
        }
    }

    private static InputStream section(Path file, long from, long length) {
        try {
            return new Section(Files.newInputStream(file), from, length);
        } catch (NoSuchFileException e) {
            throw new Gone(e);
        } catch (IOException e) {
            throw new BackupException(Reason.NO_CHECKPOINT, "cannot read " + file + ": " + e.getMessage(), e);
        }
    }

    private static String md5(ContentStreamProvider content) {
        try (InputStream in = content.newStream()) {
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
                .overrideConfiguration(within(0));
        if (from > 0) {
            request.range("bytes=" + from + "-");
        }
        ResponseInputStream<GetObjectResponse> answer;
        try {
            answer = call(() -> client.getObject(request.build()));
        } catch (BackupException e) {
            if (e.getCause() instanceof S3Exception refusal && refusal.statusCode() == NOTHING_BEHIND) {
                return InputStream.nullInputStream();
            }
            throw e;
        }
        boolean isWhole = answer.response().sdkHttpResponse().statusCode() != PART_OF_IT; // some proxies know no parts
        return from > 0 && isWhole ? new Section(answer, from, Long.MAX_VALUE) : answer;
    }

    @Override
    public void delete(String name) {
        var unused = call(() -> client.deleteObject(
                request -> request.bucket(address.bucket()).key(key(name)).overrideConfiguration(within(0))));
    }

    @Override
    public void clean() {
        ListMultipartUploadsResponse begun = call(() -> client.listMultipartUploads(request ->
                request.bucket(address.bucket()).prefix(address.prefix()).overrideConfiguration(within(0))));
        Instant old = now(begun).minus(Repository.GRACE);
        begun.uploads().stream()
                .filter(upload -> upload.initiated().isBefore(old))
                .forEach(upload -> call(() -> client.abortMultipartUpload(request -> request.bucket(address.bucket())
                        .key(upload.key())
                        .uploadId(upload.uploadId())
                        .overrideConfiguration(within(0)))));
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
                if (cause instanceof Gone || cause instanceof BackupException) {
                    throw (RuntimeException) cause;
                }
            }
            boolean unknown = String.valueOf(e.getMessage()).contains("credentials");
            throw unknown
                    ? new BackupException(
                            Reason.REFUSED,
                            "there are no credentials for " + this + ": set AWS_ACCESS_KEY_ID and "
                                    + "AWS_SECRET_ACCESS_KEY, or have them in ~/.aws/credentials"
                                    + new AwsSettings(System.getenv()).complaint(),
                            e)
                    : new BackupException(
                            Reason.UNREACHABLE,
                            this + " does not answer" + address.where() + ": " + cause.getMessage(),
                            e);
        }
    }

    private BackupException explain(S3Exception e) {
        String code = e.awsErrorDetails() == null
                ? ""
                : String.valueOf(e.awsErrorDetails().errorCode());
        String said = " (" + e.statusCode() + (code.isEmpty() || code.equals("null") ? "" : " " + code) + ")";
        String kind = code.toLowerCase(Locale.ROOT);
        if (kind.contains("full") || kind.contains("quota") || e.statusCode() == 507) {
            return new BackupException(Reason.FULL, this + " has no space left" + said, e);
        }
        if (kind.equals("nosuchbucket")) {
            return new BackupException(
                    Reason.ABSENT,
                    "there is no bucket '" + address.bucket() + "'" + address.where() + "; create it first",
                    e);
        }
        if (kind.equals("nosuchkey")) {
            return new BackupException(Reason.ABSENT, "a file of the backups in " + this + " is not there any more", e);
        }
        if (kind.equals("invalidobjectstate")) {
            return new BackupException(
                    Reason.REFUSED,
                    "a rule of the bucket has moved files of " + this
                            + " to an archive: have them restored there first",
                    e);
        }
        if (e.isClockSkewException()) {
            return new BackupException(
                    Reason.REFUSED,
                    this + " refuses the request" + said
                            + ": the clock of this machine is wrong, or that of the server",
                    e);
        }
        if (e.statusCode() == 401 || e.statusCode() == 403) {
            return new BackupException(
                    Reason.REFUSED,
                    this + " refuses the request" + said + ": the credentials are wrong, or may not do this. They need "
                            + "to list, get, put and delete objects",
                    e);
        }
        String detail =
                e.awsErrorDetails() == null ? "" : ": " + e.awsErrorDetails().errorMessage();
        return new BackupException(
                e.statusCode() < 500 ? Reason.REFUSED : Reason.UNREACHABLE,
                this + (e.statusCode() < 500 ? " refuses the request" : " fails again and again") + said + detail,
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
