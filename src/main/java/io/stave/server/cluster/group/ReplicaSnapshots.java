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
import io.stave.server.cluster.wire.FileTransfer.Wanted;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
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
import org.jspecify.annotations.Nullable;

/**
 * Where a replica's snapshots lie: its own, and those that another node sends. What has come of such a one lies in a
 * directory {@code arriving_} and the index of its last entry, until this node has a snapshot as new as that.
 */
final class ReplicaSnapshots extends LocalSnapshotStorage {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String ARRIVING = "arriving_";

    /** A snapshot is opened for each transfer. One that takes so many may be damaged. */
    static final int SUSPECT_OPENINGS = 8;

    private final Path directory;
    private final SnapshotThrottle pace;
    private final Executor workers;
    private final Consumer<String> damaged;

    // Guarded by this.
    private String transfer = "";
    private String ended = "";
    private String opened = "";
    private int openings;

    /**
     * Creates it.
     *
     * @param pace how fast data comes and goes
     * @param damaged hears of a file of this node's snapshot that has changed
     */
    ReplicaSnapshots(
            Path directory, SnapshotThrottle pace, RaftOptions options, Executor workers, Consumer<String> damaged) {
        super(directory.toString(), null, options);
        this.directory = directory;
        this.pace = pace;
        this.workers = workers;
        this.damaged = damaged;
    }

    SnapshotThrottle pace() {
        return pace;
    }

    @Override
    public boolean init(@Nullable Void unused) {
        boolean done = super.init(unused);
        forgetArriving(getLastSnapshotIndex());
        return done;
    }

    /** Who gets a damaged file refuses it without a word, and the engine would send it for ever. */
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
                    LOG.log(Level.ERROR, file + " has changed on the disk, and other nodes cannot get it");
                    damaged.accept(file + " has changed");
                    return;
                }
            }
        } catch (IOException e) {
            LOG.log(Level.WARNING, "the snapshot in " + directory + " cannot be read: " + e);
        }
    }

    /** Begins a snapshot of this node's own data. */
    @Override
    public SnapshotWriter create() {
        forgetArriving(getLastSnapshotIndex());
        return super.create();
    }

    @Override
    public SnapshotCopier startToCopyFrom(String uri, SnapshotCopierOptions options) {
        SnapshotTransfer transfer = new SnapshotTransfer(this, options.getRaftClientService(), uri);
        transfer.start();
        return transfer;
    }

    /** The directory for what comes of a snapshot, with all that has come of an earlier one. */
    Path arriving(long index) throws IOException {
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

    /** Deletes what has come of snapshots up to an entry. */
    void forgetArriving(long index) {
        try (DirectoryStream<Path> found = Files.newDirectoryStream(directory, ARRIVING + "*")) {
            for (Path one : found) {
                if (Long.parseLong(one.getFileName().toString().substring(ARRIVING.length())) <= index) {
                    Directories.delete(one);
                }
            }
        } catch (IOException e) {
            LOG.log(Level.WARNING, "a snapshot that is not needed stays in " + directory + ": " + e);
        }
    }

    /** Writes to the log of the server which transfer begins, unless it is the last one once more. */
    synchronized void begins(String next) {
        if (!next.equals(transfer)) {
            transfer = next;
            LOG.log(Level.INFO, ended.isEmpty() ? next : next + "; the last transfer has ended, for " + ended);
        }
    }

    /** Takes note of why a transfer has ended. */
    synchronized void ended(String why) {
        ended = why;
    }

    /** Takes from the last snapshot what is the same in another one. */
    void reuse(List<Wanted> wanted, FileTransfer transfer) throws IOException {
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
            for (Wanted file : wanted) {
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

    /** Makes what has come a snapshot of this node. */
    void add(LocalSnapshotPbMeta table, FileTransfer transfer) throws IOException {
        SnapshotWriter writer = create(true);
        if (writer == null) {
            throw new IOException("no snapshot can be begun in " + directory);
        }
        Path root = directory.resolve(Path.of(writer.getPath()).getFileName());
        Set<Path> directories = new HashSet<>(Set.of(root));
        for (File file : table.getFilesList()) {
            Path path = root.resolve(file.getName()).normalize();
            if (!path.startsWith(root)) {
                throw new IOException("a snapshot has a file outside of its directory: " + file.getName());
            }
            directories.add(Files.createDirectories(path.resolveSibling("")));
            var unusedLink = Files.createLink(path, transfer.path(Wanted.of(file)));
            boolean unused = writer.addFile(file.getName(), file.getMeta());
        }
        for (Path one : directories) {
            DurableFiles.sync(one);
        }
        boolean unused = writer.saveMeta(table.getMeta());
        writer.close();
        long index = table.getMeta().getLastIncludedIndex();
        if (getLastSnapshotIndex() != index) {
            throw new IOException("the snapshot up to entry " + index + " could not be put into " + directory);
        }
        forgetArriving(index);
    }

    /** Tells the engine which files a snapshot has in one of its directories, and the digest of each. */
    static void describe(SnapshotWriter writer, String part) throws IOException {
        Path root = Path.of(writer.getPath());
        Map<Object, LocalFileMeta> known = known(root.resolveSibling(""));
        try (DirectoryStream<Path> files = Files.newDirectoryStream(root.resolve(part))) {
            for (Path file : files) {
                LocalFileMeta described = known.get(key(file));
                if (described == null) {
                    described = LocalFileMeta.newBuilder()
                            .setChecksum(FileDigest.of(file).toString())
                            .build();
                }
                if (!writer.addFile(part + "/" + file.getFileName(), described)) {
                    throw new IOException("the engine does not take " + file);
                }
            }
        }
    }

    /** Says whether an earlier snapshot than the one that is begun has the digest of a file. */
    static Predicate<Path> described(SnapshotWriter writer) throws IOException {
        Set<Object> known = known(Path.of(writer.getPath()).resolveSibling("")).keySet();
        return file -> {
            try {
                return known.contains(key(file));
            } catch (IOException e) {
                return false;
            }
        };
    }

    /** The files of earlier snapshots. They share most with a new one, which need not be read again. */
    private static Map<Object, LocalFileMeta> known(Path snapshots) throws IOException {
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
        }
        return known;
    }

    /** Which file of the disk it is, by whatever name. */
    private static Object key(Path file) throws IOException {
        Object key = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
        return key == null ? file : key;
    }
}
