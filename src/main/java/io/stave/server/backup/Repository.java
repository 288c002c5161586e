package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Target.Item;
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
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What a target holds: files, each under its checksum, and backups, which are lists of files. Any number of processes
 * may use it at the same time, and none of them locks it.
 *
 * <p><b>Why no file is deleted that somebody needs.</b> A file may be used by a new backup if it was stored lately, or
 * if a backup that is not deleted lists it; a long backup looks again every few hours. A deleted backup keeps its files
 * for {@link #GRACE} longer, and so does every file that was just stored. By then the new backup is complete, or has
 * said in a list of its own, in {@code running/}, what it needs. If it is broken off, that list stays as long, and the
 * next backup of the same node may use what it names. No new backup relies on one whose time is over, unless that is
 * the newest of its server.
 */
public final class Repository implements AutoCloseable {

    /** The form of all that is there. */
    static final int FORMAT = 1;

    /** How long files stay after the last backup that needs them was deleted. */
    static final Duration GRACE = Duration.ofDays(1);

    /** For how long what was found in the target may be relied on. */
    static final Duration FRESH = GRACE.dividedBy(4);

    static final String S3 = "s3://";
    private static final String MARKER = "stave-backups";
    private static final String SWEPT = "swept";
    private static final String MARK = "Backups of Stave, format ";
    static final String BACKUPS = "backups/";
    static final String RUNNING = "running/";
    static final String FILES = "files/";
    static final String DAMAGED = "damaged/";
    static final String DOCUMENT = ".json";
    static final String DELETED = ".deleted";
    /** How many digits a checksum has. */
    static final int SUM = 64;

    private final Target target;
    private final Reading reading;
    private final String address;

    private Repository(Target target, String address) {
        this.target = target;
        this.reading = new Reading(target, MARKER, address.startsWith(S3));
        this.address = address;
    }

    /**
     * Opens what a target holds.
     *
     * @param address a directory, or {@code s3://bucket/prefix}
     * @param create whether an empty target becomes one for backups
     * @throws BackupException if it holds something else, or cannot be reached
     */
    public static Repository open(String address, boolean create) {
        return open(address, create, new Patience());
    }

    /** Likewise; {@code patience} knows what is asked of the target, also while this has not returned. */
    static Repository open(String address, boolean create, Patience patience) {
        Target target = patience.watch(Target.of(address));
        try {
            return open(target, address.startsWith(S3) ? address : absolute(address), create);
        } catch (RuntimeException e) {
            target.close();
            throw e;
        }
    }

    private static String absolute(String directory) {
        return Path.of(directory).toAbsolutePath().toString();
    }

    private static Repository open(Target target, String address, boolean create) {
        Repository repository = new Repository(target, address);
        if (!isMarked(target)) {
            // Another node may begin at the same time.
            if (!target.isEmpty() && !isMarked(target)) {
                throw new BackupException(
                        Reason.FOREIGN,
                        target + " holds other files and no backups of Stave; name a directory or prefix of their own");
            }
            if (!create) {
                throw new BackupException(Reason.ABSENT, "there are no backups in " + target);
            }
            target.put(MARKER, (MARK + FORMAT + "\n").getBytes(StandardCharsets.US_ASCII));
        }
        String mark = new String(repository.bytes(MARKER), StandardCharsets.US_ASCII).strip();
        if (!mark.matches(MARK + "\\d{1,9}")) {
            throw new BackupException(Reason.FOREIGN, target + "/" + MARKER + " is not of Stave");
        }
        refuseNewer(Integer.parseInt(mark.substring(MARK.length())));
        return repository;
    }

    private static boolean isMarked(Target target) {
        return target.list(MARKER).stream().anyMatch(item -> item.name().equals(MARKER));
    }

    static void refuseNewer(int format) {
        if (format > FORMAT) {
            throw new BackupException(
                    Reason.FOREIGN,
                    "these backups were made by a newer release of Stave, which is needed to read them");
        }
    }

    /** {@return the names of all backups, from the oldest to the newest} */
    public List<String> list() {
        return live(backups());
    }

    /** Those that are not deleted. */
    static List<String> live(Map<String, Duration> all) {
        return all.keySet().stream()
                .filter(name -> name.endsWith(DOCUMENT))
                .map(name -> name.substring(0, name.length() - DOCUMENT.length()))
                .filter(id -> Backup.ID.matcher(id).matches() && !all.containsKey(id + DELETED))
                .toList();
    }

    /** The files that say which backups there are, with their ages. */
    Map<String, Duration> backups() {
        Map<String, Duration> all = new TreeMap<>();
        target.list(BACKUPS).forEach(item -> all.put(item.name().substring(BACKUPS.length()), item.age()));
        return all;
    }

    /**
     * {@return the one backup whose name begins like this; the newest if nothing is given and all are of one server}
     *
     * @throws BackupException if there is none, or more than one
     */
    public String find(@Nullable String begin) {
        List<String> all = list();
        if (begin == null) {
            Set<String> servers = all.stream().map(Backup::server).collect(Collectors.toCollection(TreeSet::new));
            if (servers.size() > 1) {
                throw new BackupException(
                        Reason.ABSENT, target + " has backups of several servers: name the backup that is meant");
            }
            if (all.isEmpty()) {
                throw new BackupException(Reason.ABSENT, "there are no backups in " + target);
            }
            return all.get(all.size() - 1);
        }
        List<String> found = all.stream().filter(id -> id.startsWith(begin)).toList();
        if (found.size() != 1) {
            throw new BackupException(
                    Reason.ABSENT,
                    found.isEmpty()
                            ? "there is no backup '" + begin + "' in " + target
                            : "several backups begin with '" + begin + "': " + String.join(", ", found));
        }
        return found.get(0);
    }

    /**
     * Reads what a backup consists of.
     *
     * @throws BackupException if it is damaged
     */
    public Backup read(String id) {
        try {
            return Backup.read(id, bytes(BACKUPS + id + DOCUMENT));
        } catch (BackupException e) {
            if (e.reason() != Reason.DAMAGED) {
                throw e;
            }
            return Backup.read(id, bytes(BACKUPS + id + DOCUMENT)); // it may have been altered on its way
        }
    }

    /** {@return the newest backup of a server; empty if there is none, or it is damaged} */
    public Optional<Backup> last(String server) {
        List<Backup> last = new ArrayList<>();
        list().stream()
                .filter(id -> Backup.server(id).equals(server))
                .reduce((older, newer) -> newer)
                .ifPresent(id -> {
                    Set<String> unused = readEach(List.of(id), (same, backup) -> last.add(backup));
                });
        return last.stream().findFirst();
    }

    /**
     * Reads several and gives each to {@code reader}, on several threads. There may be thousands with long lists, so
     * none is kept in memory.
     *
     * @return the names of those that are damaged, or were deleted just now
     */
    public Set<String> readEach(Collection<String> ids, BiConsumer<String, Backup> reader) {
        Set<String> damaged = ConcurrentHashMap.newKeySet();
        Parallel.each(ids, id -> {
            try {
                reader.accept(id, read(id));
            } catch (BackupException e) {
                if (e.reason() != Reason.DAMAGED && e.reason() != Reason.ABSENT) {
                    throw e;
                }
                boolean unused = damaged.add(id);
            }
        });
        return damaged;
    }

    /** Makes a backup complete, all of whose files are there; returns its name. */
    String add(Backup backup) {
        byte[] document = backup.document();
        String id = backup.id(document);
        target.put(BACKUPS + id + DOCUMENT, document);
        return id;
    }

    /** Says which files a backup needs that is being made, so that they stay. */
    void announce(String run, Backup soFar) {
        target.put(RUNNING + run + DOCUMENT, soFar.document());
    }

    /** Reads what {@link #announce} has written. */
    Backup announced(String run) {
        return Backup.read(bytes(RUNNING + run + DOCUMENT));
    }

    /** The files that a node has lately said it needs for backups which are not complete. */
    List<StoredFile> announcedBy(String node) {
        List<StoredFile> files = new ArrayList<>();
        for (Item item : target.list(RUNNING)) {
            if (item.age().compareTo(FRESH) < 0) {
                try {
                    Backup begun = Backup.read(bytes(item.name()));
                    files.addAll(begun.node().equals(node) ? begun.files() : List.of());
                } catch (BackupException e) {
                    if (e.reason() != Reason.ABSENT && e.reason() != Reason.DAMAGED) {
                        throw e;
                    }
                    // It is complete by now, or of no use.
                }
            }
        }
        return files;
    }

    void withdraw(String run) {
        target.delete(RUNNING + run + DOCUMENT);
    }

    /** Deletes a backup. Its files stay for a day, for another one may be about to use them. */
    public void delete(String id) {
        target.put(BACKUPS + id + DELETED, new byte[0]);
    }

    /** Stores a file under its checksum; {@code run} is the backup that does, so that no two ever write the same. */
    void store(String sum, String run, Path file) throws IOException {
        target.put(FILES + sum + "-" + run, file);
    }

    /** Likewise, of a few bytes. */
    void store(String sum, String run, byte[] content) {
        target.put(FILES + sum + "-" + run, content);
    }

    /** Takes back what {@link #store} has stored. */
    void discard(String sum, String run) {
        target.delete(FILES + sum + "-" + run);
    }

    /** Looks up which files are there, by their checksums. */
    Map<String, List<Item>> files() {
        return bySum(target.list(FILES).stream());
    }

    /** Likewise, those that new backups may use: nobody has found them damaged. */
    Map<String, List<Item>> undamaged() {
        return undamaged(target.list(FILES));
    }

    /** Likewise, of those in a list. */
    Map<String, List<Item>> undamaged(List<Item> files) {
        Set<String> damaged = new HashSet<>();
        target.list(DAMAGED).forEach(item -> damaged.add(item.name().substring(DAMAGED.length())));
        return bySum(files.stream().filter(item -> !damaged.contains(item.name().substring(FILES.length()))));
    }

    private static Map<String, List<Item>> bySum(Stream<Item> files) {
        return files.filter(item -> item.name().length() > FILES.length() + SUM)
                .collect(Collectors.groupingBy(item -> item.name().substring(FILES.length(), FILES.length() + SUM)));
    }

    /** Brings a file out of the target; returns whether it is what its name says. */
    boolean copy(Item file, Reading.Output out) {
        return reading.copy(file, out);
    }

    byte[] bytes(String name) {
        return reading.bytes(name);
    }

    /**
     * Deletes the backups whose time is over, and the files that none needs any more. Reads the lists of all backups.
     */
    public void sweep() {
        sweep(false);
    }

    private void sweep(boolean full) {
        new Sweep(this, target, full).run();
        try {
            target.put(SWEPT, new byte[0]);
        } catch (BackupException e) {
            if (e.reason() != Reason.FULL) {
                throw e;
            }
            // Then the next one has to come soon.
        }
    }

    /**
     * Makes a backup. What is over is deleted before, if nobody has done so for a day, for the new one may need the
     * space; and again if the target is full nevertheless, for the next attempt.
     *
     * @param backup makes it
     * @param untidy is told why old backups were not deleted, which is no reason to make none
     */
    public Upload.Result makeRoomFor(Supplier<Upload.Result> backup, Consumer<BackupException> untidy) {
        tidy(untidy, () -> {
            if (target.list(SWEPT).stream().noneMatch(item -> item.age().compareTo(GRACE) < 0)) {
                sweep();
            }
        });
        try {
            return backup.get();
        } catch (BackupException e) {
            if (e.reason() == Reason.FULL) {
                tidy(untidy, () -> sweep(true));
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

    /** {@return how other processes can open it, whatever directory they work in} */
    public String address() {
        return address;
    }

    /** {@return the target, as its users know it} */
    @Override
    public String toString() {
        return target.toString();
    }

    @Override
    public void close() {
        target.close();
    }
}
