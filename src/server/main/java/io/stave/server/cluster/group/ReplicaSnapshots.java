package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.LocalFileMetaOutter.LocalFileMeta;
import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta;
import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta.File;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.SnapshotCopierOptions;
import com.alipay.sofa.jraft.storage.SnapshotThrottle;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.cluster.machine.FileDigest;
import io.stave.server.cluster.wire.FileTransfer;
import io.stave.server.cluster.wire.FileTransfer.RemoteFile;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The snapshot storage of a replica, for both its own snapshots and those it receives. A partially received snapshot is
 * kept in {@code arriving_<last index>} until this node has one at least as recent.
 */
final class ReplicaSnapshots extends LocalSnapshotStorage {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String ARRIVING = "arriving_";

    /** A snapshot is opened once per transfer. This many attempts suggest that it is corrupt. */
    static final int SUSPECT_OPENINGS = 8;

    private final Path directory;
    private final SnapshotThrottle throttle;
    private final Executor workers;
    private final Consumer<String> damaged;

    // Guarded by this.
    private String transfer = "";
    private String ended = "";
    private String opened = "";
    private int openings;

    /**
     * Creates the storage.
     *
     * @param throttle throttles transfers
     * @param damaged notified when a file of this node's snapshot no longer matches its digest
     */
    ReplicaSnapshots(
            Path directory,
            SnapshotThrottle throttle,
            RaftOptions options,
            Executor workers,
            Consumer<String> damaged) {
        super(directory.toString(), null, options);
        this.directory = directory;
        this.throttle = throttle;
        this.workers = workers;
        this.damaged = damaged;
    }

    SnapshotThrottle throttle() {
        return throttle;
    }

    @Override
    public boolean init(@Nullable Void unused) {
        boolean done = super.init(null);
        deletePartial(getLastSnapshotIndex());
        return done;
    }

    /**
     * Verifies a snapshot that is sent repeatedly: receivers silently reject a corrupt file, and JRaft would resend it
     * forever.
     */
    @Override
    public @Nullable SnapshotReader open() {
        SnapshotReader reader = super.open();
        if (reader != null && isSuspect(reader.getPath())) {
            workers.execute(this::verify);
        }
        return reader;
    }

    private synchronized boolean isSuspect(String snapshot) {
        openings = snapshot.equals(opened) ? openings + 1 : 1;
        opened = snapshot;
        return openings >= SUSPECT_OPENINGS && Integer.bitCount(openings) == 1;
    }

    private void verify() {
        try (SnapshotReader last = super.open()) {
            for (String name : last == null ? Set.<String>of() : last.listFiles()) {
                Path file = Path.of(last.getPath(), name);
                Optional<FileDigest> digest = FileDigest.parse(((LocalFileMeta) last.getFileMeta(name)).getChecksum());
                if (digest.isPresent()
                        && !digest.get().content().equals(FileDigest.of(file).content())) {
                    LOG.log(Level.ERROR, file + " has changed on disk and cannot be sent to peers");
                    damaged.accept(file + " has changed");
                    return;
                }
            }
        } catch (IOException e) {
            LOG.log(Level.WARNING, "the snapshot in " + directory + " cannot be read: " + e);
        }
    }

    /** Starts a snapshot of this node's own data. */
    @Override
    public SnapshotWriter create() {
        deletePartial(getLastSnapshotIndex());
        return super.create();
    }

    @Override
    public SnapshotCopier startToCopyFrom(String uri, SnapshotCopierOptions options) {
        SnapshotTransfer transfer = new SnapshotTransfer(this, options.getRaftClientService(), uri);
        transfer.start();
        return transfer;
    }

    /** The download directory for a snapshot. It inherits the files of any earlier partial download. */
    Path partialDirectory(long index) throws IOException {
        Path wanted = directory.resolve(ARRIVING + index);
        try (DirectoryStream<Path> found = Files.newDirectoryStream(directory, ARRIVING + "*")) {
            for (Path earlier : found) {
                if (!Files.exists(wanted)) {
                    DurableFiles.rename(earlier, wanted);
                }
            }
        }
        return Files.createDirectories(wanted);
    }

    /** Deletes partial downloads of snapshots up to {@code index}. */
    void deletePartial(long index) {
        try (DirectoryStream<Path> found = Files.newDirectoryStream(directory, ARRIVING + "*")) {
            for (Path one : found) {
                if (Long.parseLong(one.getFileName().toString().substring(ARRIVING.length())) <= index) {
                    Directories.delete(one);
                }
            }
        } catch (IOException e) {
            LOG.log(Level.WARNING, "cannot delete an obsolete snapshot in " + directory + ": " + e);
        }
    }

    /** Logs the start of a transfer, unless it repeats the previous one. */
    synchronized void logTransferStart(String next) {
        if (!next.equals(transfer)) {
            transfer = next;
            LOG.log(Level.INFO, ended.isEmpty() ? next : next + "; the previous transfer failed: " + ended);
        }
    }

    /** Records why a transfer ended. */
    synchronized void ended(String why) {
        ended = why;
    }

    /** Hard-links the wanted files that the latest local snapshot already has. */
    void reuse(List<RemoteFile> wanted, FileTransfer transfer) throws IOException {
        SnapshotReader last = open();
        if (last == null) {
            return;
        }
        try {
            Map<String, Path> known = new HashMap<>();
            for (String name : last.listFiles()) {
                LocalFileMeta file = (LocalFileMeta) last.getFileMeta(name);
                FileDigest.parse(file.getChecksum())
                        .ifPresent(digest -> known.put(digest.content(), Path.of(last.getPath(), name)));
            }
            for (RemoteFile file : wanted) {
                Path same =
                        file.digest().map(digest -> known.get(digest.content())).orElse(null);
                if (same != null && !Files.exists(transfer.path(file))) {
                    Files.createLink(transfer.path(file), same);
                }
            }
        } finally {
            last.close();
        }
    }

    /** Turns a completed download into a local snapshot. */
    void add(LocalSnapshotPbMeta table, FileTransfer transfer) throws IOException {
        SnapshotWriter writer = create(true);
        if (writer == null) {
            throw new IOException("cannot create a snapshot in " + directory);
        }
        Path root = directory.resolve(Path.of(writer.getPath()).getFileName());
        Set<Path> directories = new HashSet<>(Set.of(root));
        for (File file : table.getFilesList()) {
            Path path = root.resolve(file.getName()).normalize();
            if (!path.startsWith(root)) {
                throw new IOException("a snapshot has a file outside of its directory: " + file.getName());
            }
            directories.add(Files.createDirectories(path.resolveSibling("")));
            var unusedLink = Files.createLink(path, transfer.path(RemoteFile.of(file)));
            boolean unused = writer.addFile(file.getName(), file.getMeta());
        }
        for (Path one : directories) {
            DurableFiles.sync(one);
        }
        boolean unused = writer.saveMeta(table.getMeta());
        writer.close();
        long index = table.getMeta().getLastIncludedIndex();
        if (getLastSnapshotIndex() != index) {
            throw new IOException("the snapshot up to entry " + index + " could not be stored in " + directory);
        }
        deletePartial(index);
    }

    /** The directory of a replica's latest snapshot. */
    static Path last(Path replica) throws IOException {
        return Path.of(RaftNodeOptions.snapshots(replica), Snapshot.JRAFT_SNAPSHOT_PREFIX + lastIndex(replica));
    }

    /** The last entry that a replica's latest snapshot includes. */
    static long lastIndex(Path replica) throws IOException {
        String prefix = Snapshot.JRAFT_SNAPSHOT_PREFIX;
        Path snapshots = Path.of(RaftNodeOptions.snapshots(replica));
        try (Stream<Path> found = Files.list(snapshots)) {
            return found.map(snapshot -> snapshot.getFileName().toString())
                    .filter(name -> name.matches(prefix + "\\d+"))
                    .mapToLong(name -> Long.parseLong(name.substring(prefix.length())))
                    .max()
                    .orElseThrow(() -> new IOException(snapshots + " is empty"));
        }
    }

    /** Registers the files in a subdirectory of the snapshot with JRaft, along with their digests. */
    static void addFilesWithDigests(SnapshotWriter writer, String part) throws IOException {
        addFiles(writer, part, Path.of(writer.getPath()).resolveSibling(""), true);
    }

    /** Registers the files without reading them. Only those shared with one of {@code snapshots} get a digest. */
    static void addFilesUnread(SnapshotWriter writer, String part, Path snapshots) throws IOException {
        addFiles(writer, part, snapshots, false);
    }

    private static void addFiles(SnapshotWriter writer, String part, Path snapshots, boolean read) throws IOException {
        Path root = Path.of(writer.getPath());
        Map<Object, LocalFileMeta> known = knownDigests(snapshots);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(root.resolve(part))) {
            for (Path file : files) {
                LocalFileMeta described = known.get(key(file));
                if (described == null) {
                    described = read
                            ? LocalFileMeta.newBuilder()
                                    .setChecksum(FileDigest.of(file).toString())
                                    .build()
                            : LocalFileMeta.getDefaultInstance();
                }
                if (!writer.addFile(part + "/" + file.getFileName(), described)) {
                    throw new IOException("JRaft rejected the snapshot file " + file);
                }
            }
        }
    }

    static boolean lacksDigests(SnapshotReader snapshot) {
        return snapshot.listFiles().stream()
                .anyMatch(name -> !((LocalFileMeta) snapshot.getFileMeta(name)).hasChecksum());
    }

    /** Returns a test for whether a snapshot in this directory has recorded a file's digest. */
    static Predicate<Path> hasKnownDigest(Path snapshots) throws IOException {
        Set<Object> known = knownDigests(snapshots).keySet();
        return file -> {
            try {
                return known.contains(key(file));
            } catch (IOException e) {
                return false;
            }
        };
    }

    /** The digests of earlier snapshots' files. A new snapshot shares most of them, so they need not be read again. */
    private static Map<Object, LocalFileMeta> knownDigests(Path snapshots) throws IOException {
        Map<Object, LocalFileMeta> known = new HashMap<>();
        try (DirectoryStream<Path> found = Files.newDirectoryStream(snapshots, Snapshot.JRAFT_SNAPSHOT_PREFIX + "*")) {
            for (Path snapshot : found) {
                LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
                Path file = snapshot.resolve(Snapshot.JRAFT_SNAPSHOT_META_FILE);
                if (Files.exists(file) && table.loadFromFile(file.toString())) {
                    for (String name : table.listFiles()) {
                        LocalFileMeta described = table.getFileMeta(name);
                        if (described.hasChecksum()) {
                            known.put(key(snapshot.resolve(name)), described);
                        }
                    }
                }
            }
        } catch (NoSuchFileException e) {
            // A newer snapshot has just replaced this one. The remaining files will be read again.
        }
        return known;
    }

    /** Identifies a file across its hard links. */
    private static Object key(Path file) throws IOException {
        Object key = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
        return key == null ? file : key;
    }
}
