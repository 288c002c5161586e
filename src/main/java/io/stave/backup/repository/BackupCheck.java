package io.stave.backup.repository;

import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.RecordChecks.Check;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Passes every file of a backup to a reader, with the {@linkplain RecordChecks check} that it must pass. An upload, a
 * verification and a restore differ only in their reader.
 *
 * <p>The MANIFESTs come first, because they list the segments. Blobs come last, because the segments refer to them.
 */
public final class BackupCheck {

    /** What is expected of a file without records: nothing. */
    static final String ANY_CONTENT = "";

    /** Runs a check on a file. Called concurrently, and repeatedly for the segments of a store with blobs. */
    public interface Reader {
        CheckResult read(StoredFile file, Check check) throws IOException;

        /** See {@link UploadSource#blobs}. */
        default @Nullable List<UploadSource.Blob> blobs(Set<String> referring) throws IOException {
            return null;
        }
    }

    private final Reader reader;
    private final int threads;
    private final Map<String, StoredFile> files = new TreeMap<>();
    private final Set<String> visited = ConcurrentHashMap.newKeySet();
    private final Map<String, String> problems = new ConcurrentSkipListMap<>();

    // By directory.
    private final Map<String, RecordChecks> stores = new ConcurrentHashMap<>();

    /** The paths of the segments that refer to blobs. */
    private final Set<String> referring = ConcurrentHashMap.newKeySet();

    private BackupCheck(Collection<StoredFile> all, int threads, Reader reader) {
        this.threads = threads;
        this.reader = reader;
        all.forEach(file -> files.put(file.path(), file));
    }

    /**
     * Checks the files of a backup.
     *
     * @throws UncheckedIOException if the reader throws an {@link IOException}
     */
    public static BackupCheck run(Collection<StoredFile> files, Reader reader) {
        return run(files, ParallelTransfers.THREADS, reader);
    }

    static BackupCheck run(Collection<StoredFile> files, int threads, Reader reader) {
        BackupCheck check = new BackupCheck(files, threads, reader);
        ParallelTransfers.each(new TreeSet<>(StoredFile.stores(files)), threads, check::readManifest);
        check.readAllButBlobs();
        check.readBlobs();
        return check;
    }

    private void readManifest(String store) {
        Check parse = new Check(RecordChecks.MANIFEST, null, file -> {
            stores.put(store, new RecordChecks(file));
            return false;
        });
        if (!read(store + parse.name(), parse)) {
            stores.remove(store);
        }
    }

    private void readAllButBlobs() {
        Map<String, Check> checks = unvisited();
        checks.values().removeIf(check -> RecordChecks.isBlob(check.name()));
        stores.forEach((store, records) ->
                records.segments().forEach(check -> checks.put(store + check.name(), check)));
        readAll(checks);
    }

    private void readBlobs() {
        Map<String, Check> checks = unvisited();
        stores.forEach((store, records) -> {
            Set<String> segments = referring.stream()
                    .filter(path -> path.startsWith(store))
                    .map(path -> path.substring(store.length()))
                    .collect(Collectors.toSet());
            if (!segments.isEmpty()) {
                liveBlobs(store, records, segments).forEach(check -> checks.put(store + check.name(), check));
            }
        });
        readAll(checks);
    }

    private List<Check> liveBlobs(String store, RecordChecks records, Set<String> segments) {
        Set<String> names = files.values().stream()
                .filter(file -> file.directory().equals(store))
                .map(StoredFile::name)
                .collect(Collectors.toSet());
        try {
            List<UploadSource.Blob> known = problems.keySet().stream()
                            .anyMatch(path ->
                                    path.startsWith(store) && RecordChecks.covers(path.substring(store.length())))
                    ? List.of() // a corrupt record may have replaced any of them
                    : reader.blobs(segments);
            if (known == null) {
                return records.blobs(names, pass -> read(store + pass.name(), pass));
            }
            known.forEach(blob -> files.put(blob.file().path(), blob.file()));
            return known.stream().map(UploadSource.Blob::check).toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The remaining files by path, each with a check that accepts any content. */
    private Map<String, Check> unvisited() {
        Map<String, Check> checks = new TreeMap<>();
        files.forEach((path, file) -> checks.put(path, new Check(file.name(), ANY_CONTENT, content -> false)));
        checks.keySet().removeAll(visited);
        return checks;
    }

    private void readAll(Map<String, Check> checks) {
        ParallelTransfers.each(checks.entrySet(), threads, check -> read(check.getKey(), check.getValue()));
    }

    private boolean read(String path, Check check) {
        visited.add(path);
        StoredFile file = files.get(path);
        if (file == null) {
            problems.put(path, "is missing");
            return false;
        }
        try {
            CheckResult result = reader.read(file, check);
            if (!result.isIntact()) {
                problems.put(path, result.problem());
            } else if (result.refersToBlobs()) {
                referring.add(path);
            }
            return result.isIntact();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The paths of the files that are damaged or missing. */
    Set<String> failed() {
        return problems.keySet();
    }

    /** Says what is wrong with each of those files; empty if there are none. */
    public String describe() {
        return problems.entrySet().stream()
                .map(problem -> problem.getKey() + " " + problem.getValue())
                .collect(Collectors.joining("; "));
    }

    /** The {@link RecordChecks#lastLoss} of each store, by directory. */
    Map<String, Long> losses() {
        Map<String, Long> losses = new HashMap<>();
        stores.forEach((store, records) -> losses.put(store, records.lastLoss()));
        return losses;
    }
}
