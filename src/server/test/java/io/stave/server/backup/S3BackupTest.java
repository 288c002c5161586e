package io.stave.server.backup;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.Batch;
import io.stave.TestDepth;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.Repository;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests backups to S3, against a server that fails intermittently. */
@Tag("long")
class S3BackupTest extends DamagedBackupContract {

    private S3Server server;

    @BeforeEach
    void start() throws IOException {
        S3Server.PROPERTIES.forEach(System::setProperty);
        server = new S3Server(root(), 0);
    }

    @AfterEach
    void stop() {
        server.close();
        S3Server.PROPERTIES.keySet().forEach(System::clearProperty);
    }

    @Override
    Path root() {
        return directory.resolve("bucket");
    }

    @Override
    String address() {
        return server.address();
    }

    @Override
    void fill() {
        server.fault = request -> request.startsWith("PUT") ? 507 : 0;
    }

    private Node node() throws IOException {
        return new Node("a", "0123abcd").write("1.seg", "one").write("2.seg", "two");
    }

    private Reason failure() throws IOException {
        Node node = node();
        return assertThrows(BackupException.class, () -> backUp(node)).reason();
    }

    @Test
    void fileThatRotsBetweenItsCheckAndItsUploadIsRejected() throws IOException {
        Batch inOneSegment = new Batch()
                .put(new byte[] {1}, Arrays.copyOf(VALUE.getBytes(), S3Target.PART_BYTES / 2))
                .put(new byte[] {2}, new byte[S3Target.PART_BYTES / 2]);
        Node node = write(OPTIONS, store -> store.apply(inOneSegment));
        AtomicInteger posts = new AtomicInteger();
        server.fault = request -> {
            if (request.startsWith("POST") && posts.getAndIncrement() == 0) { // begins the multipart upload
                assertDoesNotThrow(() -> BitRot.flip(checkpoint(), VALUE));
            }
            return 0;
        };
        assertEquals(
                Reason.DAMAGED,
                assertThrows(BackupException.class, () -> backUp(node)).reason());
    }

    @Test
    void transientS3ErrorsAreRetried() throws IOException {
        AtomicInteger requests = new AtomicInteger();
        server.fault = request -> requests.incrementAndGet() % 5 == 0 ? requests.get() % 2 == 0 ? 500 : 503 : 0;
        String id = backUp(node()).id();
        assertEquals(Map.of("store/1.seg", "one", "store/2.seg", "two"), restored(id));
        assertTrue(requests.get() > 10);
    }

    @Test
    void s3ErrorsMapToBackupFailureReasons() throws IOException {
        server.fault = request -> 503;
        assertEquals(Reason.UNREACHABLE, failure());
        server.fault = request -> request.startsWith("PUT") ? 507 : 0;
        assertEquals(Reason.FULL, failure());
        server.fault = request -> request.startsWith("PUT") ? 403 : 0;
        assertEquals(Reason.REFUSED, failure());
        server.fault = request -> 0;
        System.setProperty("aws.secretAccessKey", "wrong");
        assertEquals(Reason.REFUSED, failure());
        System.clearProperty("aws.secretAccessKey");
        System.clearProperty("aws.accessKeyId");
        assertEquals(Reason.REFUSED, failure());
        S3Server.PROPERTIES.forEach(System::setProperty);
        String absent = address().replace("bucket", "other");
        assertEquals(
                Reason.ABSENT,
                assertThrows(BackupException.class, () -> Repositories.open(absent, true))
                        .reason());
        server.close();
        assertEquals(Reason.UNREACHABLE, failure());
    }

    @Test
    void clockSkewIsNotReportedAsBadCredentials() {
        server.fault = request -> 401;
        String error = assertThrows(BackupException.class, this::list).getMessage();
        assertTrue(error.contains("clock") && !error.contains("credentials"), error);
    }

    @Test
    void backupThatFailedBeforeItsManifestIsUnlistedButResumable() throws IOException {
        server.fault = request -> request.startsWith("PUT prefix/backups/") ? 403 : 0;
        Node node = node();
        assertThrows(BackupException.class, () -> backUp(node));
        server.fault = request -> 0;
        assertEquals(List.of(), list());
        NewBackup next = backUp(node);
        assertEquals(0, next.files());
        assertEquals("two", restored(next.id()).get("store/2.seg"));
    }

    /** To the target, a killed process is simply one that stops sending requests. */
    @Test
    @Tag("proof")
    void listedBackupsAreRestorableAfterAnyInterruption() throws IOException {
        Node node = node();
        String first = backUp(node).id();
        boolean whole = false;
        for (int last = 1; !whole; last += TestDepth.of(6, 1, 1)) {
            Files.writeString(
                    node.write("last.seg", "last " + last).take().data().resolve("tokens"), "token " + last);
            backdate(Duration.ofHours(25));
            AtomicInteger left = new AtomicInteger(last);
            server.fault = request -> left.getAndDecrement() > 0 ? 0 : 403;
            try (Repository repository = repository()) {
                NewBackup next = BackupCreator.run(repository, node, Duration.ofHours(1), QUIET);
                repository.collectGarbage();
                whole = true;
                assertEquals("last " + last, restored(next.id()).get("store/last.seg"));
            } catch (BackupException e) {
                assertEquals(Reason.REFUSED, e.reason());
            }
            server.fault = request -> 0;
            try (Repository repository = repository()) {
                assertTrue(repository.list().contains(first));
                assertEquals(Map.of(), BackupVerifier.run(repository, repository.list(), QUIET));
                repository.collectGarbage(); // keeps the listing from growing
            }
        }
    }

    @Test
    void s3UrlIsParsedIntoPrefixEndpointAndRegion() {
        S3Address amazon = S3Address.parse("s3://my.bucket/a/b/");
        assertEquals("a/b/", amazon.prefix());
        assertNull(amazon.endpoint());
        assertFalse(amazon.pathStyle());
        S3Address minio = S3Address.parse("s3://b?endpoint=https%3A%2F%2Fminio:9000&region=eu");
        assertEquals("", minio.prefix());
        assertEquals(URI.create("https://minio:9000"), minio.endpoint());
        assertTrue(minio.pathStyle());
        assertEquals("eu", minio.region());
        assertFalse(
                S3Address.parse("s3://b?endpoint=https://oss&path-style=false").pathStyle());
    }

    private void aws(String config, byte[] credentials) throws IOException {
        System.clearProperty("aws.accessKeyId");
        System.clearProperty("aws.secretAccessKey");
        System.setProperty(
                "aws.configFile",
                Files.writeString(directory.resolve("config"), config).toString());
        System.setProperty(
                "aws.sharedCredentialsFile",
                Files.write(directory.resolve("credentials"), credentials).toString());
    }

    /** Non-AWS servers use path-style addressing, wherever their endpoint is configured. */
    @Test
    void endpointAndCredentialsAreReadFromAwsCliConfigFiles() throws IOException {
        String endpoint = address().replaceFirst(".*endpoint=", "");
        String credentials = "\ufeff[default]\r\naws_access_key_id = key\r\naws_secret_access_key = secret\r\n";
        for (String config : List.of(
                "[default]\nendpoint_url = " + endpoint,
                "[default]\nservices = minio\n[services minio]\ns3 =\n  endpoint_url = " + endpoint)) {
            for (Charset charset : List.of(UTF_8, UTF_16LE)) {
                aws(config, credentials.getBytes(charset));
                try (Repository repository = Repositories.open("s3://bucket/prefix", true)) {
                    assertEquals(List.of(), repository.list());
                }
            }
        }
        aws("[default]\nendpoint_url = https://oss\ns3 =\n  addressing_style = virtual", new byte[0]);
        assertFalse(S3Address.parse("s3://b").pathStyle());
        aws("[default]\nendpoint_url = https://oss/storage/s3", new byte[0]);
        assertEquals(
                URI.create("https://oss/storage/s3"), S3Address.parse("s3://b").endpoint());
    }

    @Test
    void unusableAwsConfigFilesAreNamedInTheError() throws IOException {
        aws("", "aws_access_key_id = key\n".getBytes(UTF_8));
        BackupException error = assertThrows(BackupException.class, () -> Repositories.open(address(), true));
        assertEquals(Reason.REFUSED, error.reason());
        assertTrue(error.getMessage().contains(directory.resolve("credentials") + " (Expected"));
        aws("[profile work]\nregion = eu", "[work]\naws_access_key_id = key\n".getBytes(UTF_8));
        assertTrue(assertThrows(BackupException.class, () -> Repositories.open(address(), true))
                .getMessage()
                .endsWith("; ~/.aws has no profile 'default'"));
    }

    /** Only {@code IsTruncated} indicates whether there are more pages. */
    @Test
    void s3ListingPaginationFollowsTheIsTruncatedFlag() throws IOException {
        Node node = node();
        for (int i = 0; i < 12; i++) {
            node.write(i + ".seg", "content " + i);
        }
        String id = backUp(node).id();
        server.list = response -> response.contains("<IsTruncated>true")
                ? response
                : response.replace("</List", "<IsTruncated>false</IsTruncated><NextContinuationToken/></List");
        assertEquals(12, restored(id).size());
        for (String wrong :
                List.of("", "<NextContinuationToken/>", "<NextContinuationToken>a</NextContinuationToken>")) {
            server.list = response -> response.replaceAll("<NextC.*</NextC[^>]*>", wrong);
            assertEquals(
                    Reason.UNREACHABLE,
                    assertThrows(BackupException.class, () -> restored(id), wrong)
                            .reason());
        }
    }

    @Test
    void emptyPageThatIsTruncatedDoesNotMeanAnEmptyTarget() throws IOException {
        var unused = backUp(node());
        AtomicInteger pages = new AtomicInteger();
        server.list = response -> pages.getAndIncrement() > 0
                ? response
                : "<ListBucketResult><IsTruncated>true</IsTruncated>"
                        + "<NextContinuationToken>a</NextContinuationToken></ListBucketResult>";
        try (S3Target target = S3Target.of(address())) {
            assertFalse(target.isEmpty());
        }
        assertEquals(2, pages.get());
    }

    @Test
    void cleanupAbortsTheUploadsOfEveryPage() {
        for (int i = 0; i < 25; i++) {
            server.abandonUpload();
        }
        try (S3Target target = S3Target.of(address())) {
            target.clean();
        }
        assertEquals(0, server.incompleteUploads());
    }

    @Test
    void missingPermissionForTheCleanupIsReportedOnce() throws IOException {
        server.fault = request -> request.startsWith("GET") && request.contains("uploads") ? 403 : 0;
        String address = address().replace("/prefix", "/without-cleanup");
        List<String> warnings = new ArrayList<>();
        Logger log = Logger.getLogger("io.stave");
        Level before = log.getLevel();
        log.setLevel(Level.WARNING); // other tests may have silenced it
        log.setFilter(message -> !warnings.add(message.getMessage()));
        try (Repository repository = Repositories.open(address, true)) {
            repository.collectGarbage();
            repository.collectGarbage();
        } finally {
            log.setFilter(null);
            log.setLevel(before);
        }
        warnings.removeIf(warning -> !warning.contains("s3:ListBucketMultipartUploads"));
        assertEquals(1, warnings.size());
    }

    /** The token file is read before any request is sent. */
    @Test
    void failingWebIdentityIsNamedWithItsReason() throws IOException {
        aws("", new byte[0]);
        Path token = directory.resolve("token");
        Map<String, String> identity = Map.of(
                "aws.webIdentityTokenFile",
                token.toString(),
                "aws.roleArn",
                "arn:aws:iam::1:role/backups",
                "aws.endpointUrlSts",
                address().replaceFirst(".*endpoint=", ""));
        identity.forEach(System::setProperty);
        try {
            String message = assertThrows(BackupException.class, () -> Repositories.open(address(), true))
                    .getMessage();
            assertTrue(message.contains("web identity") && message.contains(token.toString()), message);
        } finally {
            identity.keySet().forEach(System::clearProperty);
        }
    }

    /** The connection may drop before the response, and the retry then finds no upload to complete. */
    @Test
    void multipartUploadSucceedsIfItsCompletionResponseIsLost() throws IOException {
        Node node = node().write("1.seg", new byte[S3Target.PART_BYTES + 1]);
        AtomicInteger joins = new AtomicInteger();
        server.joined = () -> joins.incrementAndGet() == 1 ? 503 : 0;
        String id = backUp(node).id();
        assertEquals(2, joins.get());
        try (Repository repository = repository()) {
            assertEquals(Map.of(), BackupVerifier.run(repository, List.of(id), QUIET));
        }
    }

    @Test
    void truncatedS3ResponseIsRetried() throws IOException {
        String id = backUp(node()).id();
        for (int sent : new int[] {0, 20}) {
            Set<String> cut = ConcurrentHashMap.newKeySet();
            server.cut = request -> cut.add(request) ? sent : Integer.MAX_VALUE;
            assertEquals(Map.of("store/1.seg", "one", "store/2.seg", "two"), restored(id));
            cut.clear();
            try (Repository repository = repository()) {
                assertEquals(Map.of(), BackupVerifier.run(repository, List.of(id), QUIET));
            }
        }
    }

    /** An empty listing would mean that no backup needs the files, so they would be deleted. */
    @Test
    void proxyLoginPageIsNotMistakenForAnEmptyS3Listing() throws IOException {
        String id = backUp(node()).id();
        backdate(Duration.ofDays(2));
        for (int wrong = 0; wrong < 9; wrong++) {
            AtomicInteger left = new AtomicInteger(wrong);
            server.list = response -> left.getAndDecrement() == 0 ? "<html><body>Log in</body></html>" : response;
            collectGarbage();
        }
        assertEquals(Map.of("store/1.seg", "one", "store/2.seg", "two"), restored(id));
        server.list = response -> "<html><body>Log in</body></html>";
        assertEquals(
                Reason.UNREACHABLE,
                assertThrows(BackupException.class, this::list).reason());
    }
}
