package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.common.Parallel;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A backup repository: the content-addressed files in a {@link BackupTarget}, and one manifest per backup that lists
 * its files. Any number of processes may use a repository concurrently, without locks.
 *
 * <p><b>Why a needed file is never deleted.</b> A new backup may reuse a file only if it was uploaded recently or a
 * live backup lists it, and a long-running backup rechecks this every few hours. A backup is live if it has not expired
 * or is the newest backup of its server.
 *
 * <p>The files of a deleted backup, and all newly uploaded files, are kept for {@link #GRACE_PERIOD}. By then the new
 * backup is complete or has pinned its files with a provisional manifest in {@code running/}. If the backup is
 * interrupted, that manifest stays for the same period, and the node's next backup may reuse the files it lists.
 */
public final class Repository implements AutoCloseable {

    /** The version of the repository format. */
    static final int FORMAT = 1;

    /** How long files are kept after the last backup that needs them is deleted. */
    public static final Duration GRACE_PERIOD = Duration.ofDays(1);

    /** How long a listing of the target may be relied on. */
    static final Duration REUSE_PERIOD = GRACE_PERIOD.dividedBy(4);

    /** The maximum length of a manifest, which is enough for about four million files. */
    static final int MAX_DOCUMENT_BYTES = 1 << 30;

    /** A longer manifest is held in memory only after it has passed its checksum. */
    private static final int SMALL_DOCUMENT_BYTES = 4 << 20;

    public static final String MARKER = "stave-backups";
    private static final String SWEPT = "swept";
    private static final String MARK = "Backups of Stave, format ";
    static final String BACKUPS = "backups/";
    static final String RUNNING = "running/";
    public static final String FILES = "files/";
    static final String DAMAGED = "damaged/";
    static final List<String> DIRECTORIES = List.of("", BACKUPS, RUNNING, FILES, DAMAGED);
    public static final String DOCUMENT = ".json";
    static final String DELETED = ".deleted";
    static final String VERIFIED = ".verified";
    /** The number of hexadecimal digits in a checksum. */
    static final int CHECKSUM_DIGITS = 64;

    private final BackupTarget target;
    private final TargetReader reading;
    private final String address;

    private Repository(BackupTarget target, String address) {
        this.target = target;
        this.reading = new TargetReader(target, MARKER);
        this.address = address;
    }

    /** Opens the repository in a directory; see {@link #open(BackupTarget, String, boolean)}. */
    public static Repository open(Path directory, boolean create) {
        return open(new DirectoryTarget(directory), directory.toAbsolutePath().toString(), create);
    }

    /**
     * Opens the repository in a target, which it closes in any case.
     *
     * @param address names the target for other processes
     * @param create whether to initialize an empty target
     * @throws BackupException if the target holds other data or is unreachable
     */
    public static Repository open(BackupTarget target, String address, boolean create) {
        Repository repository = new Repository(target, address);
        try {
            repository.checkMarker(create);
            return repository;
        } catch (RuntimeException e) {
            target.close();
            throw e;
        }
    }

    private void checkMarker(boolean create) {
        if (!isMarked(target)) {
            if (!list().isEmpty()) { // only the marker is lost, and each manifest states its format too
                if (create) {
                    mark();
                }
                return;
            }
            // Another process may be initializing the target concurrently.
            if (!target.isEmpty() && !isMarked(target)) {
                throw new BackupException(
                        Reason.FOREIGN,
                        target + " holds other files and no backups of Stave; use a dedicated directory or prefix");
            }
            if (!create) {
                throw new BackupException(Reason.ABSENT, "there are no backups in " + target);
            }
            mark();
        }
        byte[] content = reading.bytes(MARKER, SMALL_DOCUMENT_BYTES);
        String mark = content == null ? "" : new String(content, StandardCharsets.US_ASCII).strip();
        if (!mark.matches(MARK + "\\d{1,9}")) {
            throw new BackupException(
                    Reason.FOREIGN,
                    target + "/" + MARKER + " was not written by Stave. If it is damaged, replace its content with '"
                            + MARK + FORMAT + "'");
        }
        rejectNewerFormat(Integer.parseInt(mark.substring(MARK.length())));
    }

    private void mark() {
        target.put(MARKER, (MARK + FORMAT + "\n").getBytes(StandardCharsets.US_ASCII));
    }

    private static boolean isMarked(BackupTarget target) {
        return target.list(MARKER).stream().anyMatch(item -> item.name().equals(MARKER));
    }

    static void rejectNewerFormat(int format) {
        if (format > FORMAT) {
            throw new BackupException(
                    Reason.FOREIGN,
                    "these backups were made by a newer release of Stave, which is needed to read them");
        }
    }

    /** {@return the ids of all backups, oldest first} */
    public List<String> list() {
        return live(backups());
    }

    /** The ids of a server's backups, oldest first. */
    List<String> list(String server) {
        return list().stream().filter(id -> Backup.server(id).equals(server)).toList();
    }

    /** The ids of the backups that are not deleted. */
    public static List<String> live(Map<String, Duration> all) {
        return all.keySet().stream()
                .filter(name -> name.endsWith(DOCUMENT))
                .map(name -> name.substring(0, name.length() - DOCUMENT.length()))
                .filter(id -> Backup.isId(id) && !all.containsKey(id + DELETED))
                .toList();
    }

    /** The manifests and deletion markers, with their ages. */
    public Map<String, Duration> backups() {
        Map<String, Duration> all = new TreeMap<>();
        target.list(BACKUPS).forEach(item -> all.put(item.name().substring(BACKUPS.length()), item.age()));
        return all;
    }

    /**
     * {@return the id of the backup with this prefix or, for null, of the newest if {@link Lineage#current} names one}
     *
     * @throws BackupException if there is no unique match
     */
    public String find(@Nullable String begin) {
        List<String> all = list();
        if (begin == null) {
            if (all.isEmpty()) {
                throw new BackupException(Reason.ABSENT, "there are no backups in " + target);
            }
            String current = Lineage.current(this, all);
            if (current == null) {
                throw new BackupException(
                        Reason.ABSENT,
                        target + " has backups of several servers or stores: specify which backup to use");
            }
            return current;
        }
        List<String> found = all.stream().filter(id -> id.startsWith(begin)).toList();
        if (found.size() != 1) {
            throw new BackupException(
                    Reason.ABSENT,
                    found.isEmpty()
                            ? "there is no backup '" + begin + "' in " + target
                                    + "; give the beginning of a name that 'stave backup list' shows"
                            : "several backups begin with '" + begin + "': " + String.join(", ", found));
        }
        return found.get(0);
    }

    /**
     * Reads a backup's manifest.
     *
     * @throws BackupException if it is corrupt
     */
    public Backup read(String id) {
        try {
            return readOnce(id);
        } catch (BackupException e) {
            if (e.reason() != Reason.DAMAGED) {
                throw e;
            }
            return readOnce(id); // it may have been corrupted in transit
        }
    }

    private Backup readOnce(String id) {
        String name = BACKUPS + id + DOCUMENT;
        byte[] document = reading.bytes(name, SMALL_DOCUMENT_BYTES);
        if (document == null) {
            String sum = reading.sha256(name, MAX_DOCUMENT_BYTES);
            Backup.checkChecksum(id, sum == null ? Checksums.of(new byte[0]) : sum);
            document = bytes(name);
        }
        return Backup.read(id, document);
    }

    /** Like {@link #read}, but accepts a manifest that fails its checksum, as long as it can be parsed. */
    public Backup readDespiteDamage(String id) {
        try {
            return read(id);
        } catch (BackupException e) {
            byte[] document =
                    e.reason() == Reason.DAMAGED ? reading.bytes(BACKUPS + id + DOCUMENT, SMALL_DOCUMENT_BYTES) : null;
            if (document == null) {
                throw e;
            }
            return Backup.read(document);
        }
    }

    /** Like {@link #read}, but returns null if the manifest is corrupt or was just deleted. */
    @Nullable
    Backup tryRead(String id) {
        try {
            return read(id);
        } catch (BackupException e) {
            if (e.reason() != Reason.DAMAGED && e.reason() != Reason.ABSENT) {
                throw e;
            }
            return null;
        }
    }

    /** {@return the newest backup of a series that can be read} */
    public Optional<Backup> last(String server) {
        List<String> ids = list(server);
        Backup last = null;
        for (int i = ids.size() - 1; i >= 0 && last == null; i--) {
            last = tryRead(ids.get(i));
        }
        return Optional.ofNullable(last);
    }

    /**
     * Reads manifests in parallel and passes each to {@code reader}. None is retained, since there may be thousands of
     * large ones.
     *
     * @return the ids of those that are corrupt or were just deleted
     */
    public Set<String> readEach(Collection<String> ids, BiConsumer<String, Backup> reader) {
        Set<String> damaged = ConcurrentHashMap.newKeySet();
        ParallelTransfers.each(ids, id -> {
            Backup backup = tryRead(id);
            if (backup == null) {
                damaged.add(id);
            } else {
                reader.accept(id, backup);
            }
        });
        return damaged;
    }

    /** Commits a backup whose files have all been uploaded, and returns its id. */
    public String add(Backup backup) {
        byte[] document = backup.document();
        String id = backup.id(document);
        target.put(BACKUPS + id + DOCUMENT, document);
        return id;
    }

    /** Writes the provisional manifest of a running backup, which pins its files. */
    public void announce(String run, Backup soFar) {
        target.put(RUNNING + run + DOCUMENT, soFar.document());
    }

    /** Reads a manifest written by {@link #announce}. */
    public Backup announced(String run) {
        return Backup.read(bytes(RUNNING + run + DOCUMENT));
    }

    /** The files that a node has recently pinned for unfinished backups. */
    List<StoredFile> announcedBy(String node) {
        List<StoredFile> files = new ArrayList<>();
        for (Item item : target.list(RUNNING)) {
            if (item.age().compareTo(REUSE_PERIOD) < 0) {
                try {
                    Backup begun = Backup.read(bytes(item.name()));
                    files.addAll(begun.node().equals(node) ? begun.files() : List.of());
                } catch (BackupException e) {
                    if (e.reason() != Reason.ABSENT && e.reason() != Reason.DAMAGED) {
                        throw e;
                    }
                    // It has since completed, or is unusable.
                }
            }
        }
        return files;
    }

    void withdraw(String run) {
        target.delete(RUNNING + run + DOCUMENT);
    }

    /** Deletes a backup. Its files are kept for a day, since another backup may be about to reuse them. */
    public void delete(String id) {
        target.put(BACKUPS + id + DELETED, new byte[0]);
    }

    /**
     * Uploads a file under its checksum. The name includes {@code run}, so that two backups never write the same
     * object. Returns the CRC32C of the stored bytes.
     */
    long store(String sum, String run, ReadableFile file) throws IOException {
        return target.put(FILES + sum + "-" + run, file);
    }

    /** Uploads a small file from memory. */
    public void store(String sum, String run, byte[] content) {
        target.put(FILES + sum + "-" + run, content);
    }

    /** Removes a file uploaded by {@link #store}. */
    void discard(String sum, String run) {
        target.delete(FILES + sum + "-" + run);
    }

    /** Lists the stored files by checksum. */
    public Map<String, List<Item>> files() {
        return byChecksum(target.list(FILES).stream());
    }

    /** Lists the files that new backups may reuse, which are those not marked as corrupt. */
    Map<String, List<Item>> undamaged() {
        return undamaged(target.list(FILES));
    }

    /** Filters a listing to the files not marked as corrupt. */
    Map<String, List<Item>> undamaged(List<Item> files) {
        Set<String> damaged = new HashSet<>();
        target.list(DAMAGED).forEach(item -> damaged.add(item.name().substring(DAMAGED.length())));
        return byChecksum(
                files.stream().filter(item -> !damaged.contains(item.name().substring(FILES.length()))));
    }

    private static Map<String, List<Item>> byChecksum(Stream<Item> files) {
        return files.filter(item -> item.name().length() > FILES.length() + CHECKSUM_DIGITS)
                .collect(Collectors.groupingBy(
                        item -> item.name().substring(FILES.length(), FILES.length() + CHECKSUM_DIGITS)));
    }

    /**
     * Passes the copies of a file to a reader until one matches its checksum, and returns whether one has.
     *
     * @throws java.io.UncheckedIOException if the reader throws an {@link IOException}
     */
    public boolean read(List<Item> copies, String name, Parallel.Task<ReadableFile> reader) {
        return copies.stream().anyMatch(copy -> reading.read(copy, name, reader));
    }

    /** Opens a file that may be damaged, for a reader that verifies each record. */
    ReadableFile openUnverified(Item copy, String name) {
        return reading.openUnverified(copy, name);
    }

    /** Runs a check on the first of a file's copies that matches its checksum. */
    CheckResult check(List<Item> copies, Check check) {
        return reading.check(copies, check);
    }

    /** Records that a backup's records are intact, if the target is writable. */
    void markVerified(String id) {
        reading.mark(BACKUPS + id + VERIFIED);
    }

    byte[] bytes(String name) {
        byte[] bytes = reading.bytes(name, MAX_DOCUMENT_BYTES);
        if (bytes == null) {
            throw new BackupException(
                    Reason.DAMAGED, target + "/" + name + " exceeds " + MAX_DOCUMENT_BYTES + " bytes");
        }
        return bytes;
    }

    /** Deletes expired backups and unreferenced files. Reads every manifest. */
    public void collectGarbage() {
        collectGarbage(false);
    }

    private void collectGarbage(boolean full) {
        new BackupGarbageCollector(this, target, full).run();
        try {
            target.put(SWEPT, new byte[0]);
        } catch (BackupException e) {
            if (e.reason() != Reason.FULL) {
                throw e;
            }
            // Without the marker, the next backup collects garbage again.
        }
    }

    /**
     * Creates a backup. Garbage is collected first if that has not happened for a day, since the backup may need the
     * space. If the target still fills up, it is collected again for the next attempt.
     *
     * @param backup creates the backup
     * @param untidy receives garbage collection failures, which do not prevent the backup
     */
    public NewBackup makeRoomFor(Supplier<NewBackup> backup, Consumer<BackupException> untidy) {
        tidy(untidy, () -> {
            if (target.list(SWEPT).stream().noneMatch(item -> item.age().compareTo(GRACE_PERIOD) < 0)) {
                collectGarbage();
            }
        });
        try {
            return backup.get();
        } catch (BackupException e) {
            if (e.reason() == Reason.FULL) {
                tidy(untidy, () -> collectGarbage(true));
            }
            throw e;
        }
    }

    private static void tidy(Consumer<BackupException> untidy, Runnable sweep) {
        try {
            sweep.run();
        } catch (BackupException e) {
            untidy.accept(e);
        }
    }

    /** {@return an address that does not depend on the working directory} */
    public String address() {
        return address;
    }

    /** Whether the address is a path. */
    boolean isLocal() {
        return !target.isRemote();
    }

    /** {@return the target as shown to users} */
    @Override
    public String toString() {
        return target.toString();
    }

    @Override
    public void close() {
        target.close();
    }
}
