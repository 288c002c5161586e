package io.stave.engine.backup;

import static io.stave.engine.backup.CheckpointStores.content;
import static io.stave.engine.backup.CheckpointStores.key;
import static io.stave.engine.backup.CheckpointStores.write;
import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreClosedException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests checkpoints that are not verified, those that finish in the background, and the identities of their files. */
@ExtendWith(QuietLog.class)
class FastCheckpointTest {

    private static final CheckpointOptions FAST = CheckpointOptions.defaults().verify(false);

    private static final Options OPTIONS = Options.defaults()
            .segmentLength(16 << 10)
            .durability(Durability.OS)
            .blobThreshold(10_000)
            .mergePolicy(MergePolicy.manual());

    @TempDir
    Path root;

    private GateDirectory directory;
    private Stave store;
    private int directories;

    /** The content of every file that a checkpoint has listed, by identity. */
    private final Map<String, ByteBuffer> uploaded = new HashMap<>();

    @BeforeEach
    void fill() throws IOException {
        directory = new GateDirectory(RealDirectory.create(root.resolve("store")));
        directory.skipSyncs();
        store = Engine.open(directory, OPTIONS, EngineSettings.DEFAULT);
        write(store, 0, 100);
        store.put(key(-1), new byte[20_000]);
    }

    /** Opens a store whose keydir image changes only on request, and whose files can be linked. */
    private void openInline(Path path) throws IOException {
        store = Engine.open(RealDirectory.open(path), OPTIONS, INLINE.withImageKeys(1));
    }

    private void reopenInline() throws IOException {
        store.close();
        openInline(root.resolve("store"));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private Path newPath() {
        return root.resolve("checkpoint-" + directories++);
    }

    private static Map<String, String> contentOf(Path path) {
        try (Stave opened = Stave.open(path, OPTIONS)) {
            return content(opened);
        }
    }

    /** Returns the names of the files that were new, and fails if an identity stands for other content now. */
    private List<String> upload(CheckpointReport report) throws IOException {
        List<String> sent = new ArrayList<>();
        for (CheckpointFile file : report.files()) {
            ByteBuffer bytes =
                    ByteBuffer.wrap(Files.readAllBytes(report.directory().resolve(file.name())));
            assertEquals(file.length(), bytes.limit(), file.name());
            if (uploaded.putIfAbsent(file.identity(), bytes) == null) {
                sent.add(file.name());
            }
            assertEquals(uploaded.get(file.identity()), bytes, file.name());
        }
        return sent;
    }

    @SuppressWarnings("ByteBufferBackingArray") // wraps a whole array
    private Path download(CheckpointReport report) throws IOException {
        Path path = Files.createDirectory(newPath());
        for (CheckpointFile file : report.files()) {
            ByteBuffer bytes = uploaded.getOrDefault(file.identity(), ByteBuffer.allocate(0));
            Files.write(path.resolve(file.name()), bytes.array());
        }
        return path;
    }

    @Test
    void unverifiedCheckpointReadsNoRecord() throws IOException {
        reopenInline();
        StoreInternals.saveImage(store);
        RealDirectory real = RealDirectory.create(newPath());
        AtomicLong read = new AtomicLong();
        try (GateDirectory target = new GateDirectory(real)) {
            target.rule((operation, name, position, length) -> {
                if (operation == FileOp.READ && !name.equals(ManifestFile.NAME)) {
                    assertFalse(GateDirectory.segment(name) && position + length > FileHeader.LENGTH, name);
                    read.accumulateAndGet(length, Math::max);
                }
            });
            CheckpointReport report = StoreInternals.checkpoint(store, target, FAST);
            assertEquals(report.segments() + 1, report.linked());
        }
        assertEquals(512, read.get(), "only the headers and checksums of the other files");
        assertEquals(content(store), contentOf(real.path()));
    }

    @Test
    void damageIsFoundByAVerifyingCheckpointAndByARestore() throws IOException {
        reopenInline();
        CheckpointReport report = store.checkpoint(newPath(), FAST);
        Path segment = report.directory().resolve(report.files().get(0).name());
        byte[] bytes = Files.readAllBytes(segment);
        bytes[300] ^= 1;
        try (var file = Files.newOutputStream(segment, StandardOpenOption.WRITE)) {
            file.write(bytes);
        }
        store.checkpoint(newPath(), FAST);
        assertThrows(CorruptionException.class, () -> store.checkpoint(newPath(), CheckpointOptions.defaults()));
        assertThrows(CorruptionException.class, () -> store.checkpoint(newPath()));
        assertThrows(CorruptionException.class, () -> Stave.restore(report.directory(), newPath()));
    }

    @Test
    void uploaderSendsEachFileOnceAndItsFilesOpenAsAStore() throws IOException {
        reopenInline();
        StoreInternals.saveImage(store);
        CheckpointReport first = store.checkpoint(newPath(), FAST);
        List<String> all = upload(first);
        assertEquals(ManifestFile.NAME, all.get(all.size() - 1));
        assertTrue(all.contains(TableFile.name(0)));
        Map<String, String> before = content(store);

        write(store, 200, 3);
        CheckpointReport second = store.checkpoint(newPath(), FAST);
        assertEquals(3, upload(second).size(), "a segment, its hint and the MANIFEST");
        reopenInline();
        assertEquals(List.of(ManifestFile.NAME), upload(store.checkpoint(newPath(), FAST)));
        upload(second); // the open has not trimmed its files

        assertEquals(before, contentOf(download(first)));
        Path restored = download(second);
        try (Stave opened = Stave.open(restored, OPTIONS)) {
            assertEquals(content(store), content(opened));
            assertEquals(List.of(ManifestFile.NAME), upload(opened.checkpoint(newPath(), FAST)));
        }
    }

    @Test
    void copiedFilesKeepTheirIdentities() throws IOException {
        reopenInline();
        StoreInternals.saveImage(store);
        upload(store.checkpoint(newPath(), FAST.link(false)));
        assertEquals(List.of(ManifestFile.NAME), upload(store.checkpoint(newPath(), FAST.link(false))));
    }

    @Test
    void filesWithTheSameNameAndLengthDifferAfterARollback() throws IOException {
        store.close();
        List<List<CheckpointFile>> branches = new ArrayList<>();
        for (byte branch = 0; branch < 2; branch++) {
            Path copy = Files.createDirectory(newPath());
            try (var files = Files.list(root.resolve("store"))) {
                for (Path file : files.toList()) {
                    Files.copy(file, copy.resolve(file.getFileName()));
                }
            }
            openInline(copy);
            store.put(new byte[] {branch}, new byte[] {branch});
            byte[] blob = new byte[20_000];
            blob[10_000] = branch;
            store.put(key(-2), blob);
            StoreInternals.saveImage(store);
            CheckpointReport report = store.checkpoint(newPath(), FAST);
            upload(report);
            branches.add(report.files());
            store.close();
        }
        assertEquals(names(branches.get(0)), names(branches.get(1)));
        assertNotEquals(branches.get(0), branches.get(1));
    }

    private static List<String> names(List<CheckpointFile> files) {
        return files.stream().map(CheckpointFile::name).sorted().toList();
    }

    @Test
    void storeOfHardLinksLeavesItsCheckpointIntact() throws IOException {
        reopenInline();
        write(store, 200, 3);
        CheckpointReport report = store.checkpoint(newPath(), FAST);
        upload(report);
        Path linked = Files.createDirectory(newPath());
        for (CheckpointFile file : report.files()) {
            Files.createLink(linked.resolve(file.name()), report.directory().resolve(file.name()));
        }
        for (int i = 0; i < 2; i++) {
            try (Stave restored = Stave.open(linked, OPTIONS)) {
                write(restored, 0, 100);
                restored.delete(key(-1));
                restored.merge();
            }
        }
        upload(report);
        assertEquals(content(store), contentOf(report.directory()));
    }

    /** The checkpoint that has the other link must not change. */
    @Test
    void openTrimsNoSegmentThatHasAnotherLink() throws IOException {
        List<Long> ids = ManifestFile.read(directory).segments().stream()
                .map(ListedSegment::id)
                .toList();
        store.close();
        Path linked = root.resolve("store").resolve(SegmentNames.segment(ids.get(0)));
        Path alone = root.resolve("store").resolve(SegmentNames.segment(ids.get(1)));

        for (Path segment : List.of(linked, alone)) {
            Files.write(segment, new byte[64 << 10], StandardOpenOption.APPEND);
        }
        long withSlack = Files.size(Files.createLink(newPath(), linked));

        store = Stave.open(root.resolve("store"), OPTIONS);

        assertEquals(withSlack, Files.size(linked));
        assertTrue(Files.size(alone) <= OPTIONS.segmentLength());
    }

    @Test
    void asynchronousCheckpointHasOnlyTheWritesBeforeItsCall() throws Exception {
        Map<String, String> before = content(store);
        Path path = newPath();
        try (GateDirectory target = new GateDirectory(RealDirectory.create(path))) {
            Gate slow = target.hold(FileOp.FORCE_NAMES, name -> true);
            CompletableFuture<CheckpointReport> pending = StoreInternals.checkpointAsync(store, target, FAST);
            slow.awaitArrivals(1);
            write(store, 50, 100);
            store.delete(key(-1));
            store.merge();
            StoreInternals.saveImage(store);
            assertFalse(pending.isDone() || Files.exists(path.resolve(ManifestFile.NAME)));
            target.open(slow);
            assertFalse(names(pending.join().files()).contains(TableFile.name(0)), "no table is ahead of it");
        }
        assertEquals(before, contentOf(path));
    }

    @Test
    void firstStepDoesNotWaitForTheSealer() throws Exception {
        store.checkpoint(newPath(), FAST);
        store.put(key(1), new byte[1]);
        Gate hint = directory.hold(FileOp.CREATE, name -> name.contains(".hint"));
        CompletableFuture<CheckpointReport> pending;
        try {
            pending =
                    Background.run(() -> store.checkpointAsync(newPath(), FAST)).join();
            hint.awaitArrivals(1);
            assertFalse(pending.isDone());
        } finally {
            directory.open(hint);
        }
        assertEquals(content(store), contentOf(pending.join().directory()));
    }

    @Test
    void checkpointsFinishInOrderAndTheCallerWaitsAtTheLimit() throws Exception {
        Path shared = newPath();
        List<CompletableFuture<CheckpointReport>> pending = new ArrayList<>();
        Background<CheckpointReport> beyondLimit;
        try (GateDirectory target = new GateDirectory(RealDirectory.create(newPath()))) {
            Gate slow = target.hold(FileOp.FORCE_NAMES, name -> true);
            pending.add(StoreInternals.checkpointAsync(store, target, FAST));
            for (int i = 1; i < 16; i++) {
                write(store, i, 1);
                pending.add(store.checkpointAsync(shared, FAST));
            }
            beyondLimit = Background.run(() -> store.checkpoint(shared, FAST)).awaitWaiting();
            write(store, 300, 1);
            assertFalse(Files.exists(shared));
            target.open(slow);
            pending.forEach(CompletableFuture::join);
        }
        assertTrue(beyondLimit.join().version() > pending.get(15).join().version());
        assertEquals(content(store), contentOf(shared));
    }

    @Test
    void closeReachesTheCallerAndLeavesNoManifest() throws Exception {
        Path path = newPath();
        try (GateDirectory target = new GateDirectory(RealDirectory.create(path))) {
            Gate slow = target.hold(FileOp.FORCE_NAMES, name -> true);
            var running = StoreInternals.checkpointAsync(store, target, FAST);
            var queued = store.checkpointAsync(newPath(), FAST);
            slow.awaitArrivals(1);
            Background<Boolean> closing = Background.start(store::close);
            assertInstanceOf(StoreClosedException.class, failure(queued));
            assertFalse(closing.done());
            target.open(slow);
            closing.join();
            assertInstanceOf(StoreClosedException.class, failure(running));
        }
        assertFalse(Files.exists(path.resolve(ManifestFile.NAME)));
        assertThrows(StoreClosedException.class, () -> store.checkpointAsync(newPath(), FAST));
    }

    @Test
    void checkpointKilledBeforeItsFirstSegmentIsNoEmptyStore() throws IOException {
        Path path = Files.createDirectories(newPath());
        Files.createFile(path.resolve(StoreFiles.CHECKPOINT));

        CorruptionException refused = assertThrows(CorruptionException.class, () -> Stave.open(path));

        assertTrue(String.valueOf(refused.getMessage()).contains("Take the checkpoint again"), refused.getMessage());
        store.checkpoint(path, FAST);
        assertEquals(content(store), contentOf(path));
    }

    private static Throwable failure(CompletableFuture<?> future) {
        Throwable cause = assertThrows(CompletionException.class, future::join).getCause();
        return Objects.requireNonNull(cause);
    }

    @Test
    void failureReachesTheCallerAndSparesLaterCheckpoints() {
        Path other = newPath();
        Stave.open(other).close();
        assertInstanceOf(IllegalArgumentException.class, failure(store.checkpointAsync(other, FAST)));
        assertEquals(
                content(store),
                contentOf(store.checkpointAsync(newPath(), FAST).join().directory()));
    }

    @Test
    void callbackMayTakeACheckpointAndCloseTheStore() throws Exception {
        Path path = newPath();
        try (GateDirectory target = new GateDirectory(RealDirectory.create(newPath()))) {
            Gate slow = target.hold(FileOp.FORCE_NAMES, name -> true);
            var closed = StoreInternals.checkpointAsync(store, target, FAST).thenRun(() -> {
                store.checkpoint(path);
                store.close();
            });
            var second = store.checkpointAsync(newPath(), FAST);
            target.open(slow);
            closed.join();
            second.join();
        }
        assertFalse(contentOf(path).isEmpty());
    }
}
