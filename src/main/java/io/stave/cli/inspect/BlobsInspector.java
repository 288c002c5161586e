package io.stave.cli.inspect;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.StoreIOException;
import io.stave.StoredRecord;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Matches blob and upload files against the records to find orphaned and missing blobs. Reads blob contents only to
 * verify them.
 */
final class BlobsInspector {

    private static final int BUFFER_SIZE = 1 << 16;

    /**
     * One pass detects blobs that a writer released, unless the log rolls over just then; the second covers that case.
     */
    private static final int RECHECK_PASSES = 2;

    /**
     * Blob file sizes by name. Listed before the records are read, so that a newer blob is not mistaken for an orphan.
     */
    private final Map<String, Long> files = new TreeMap<>();

    private final StoreDirectory directory;
    private final List<BlobFindings.PendingUpload> uploads = new ArrayList<>();
    private final Set<String> referenced = new HashSet<>();
    private long live;
    private long liveBytes;

    /** Live records whose blob is missing, by blob file name. */
    private final Map<String, Missing> missing = new TreeMap<>();

    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    private record Missing(byte[] key, long version, long length) {}

    /** Lists the blob and upload files. */
    BlobsInspector(StoreDirectory directory) throws IOException {
        this.directory = directory;
        List<String> names = directory.list();
        for (String name : names) {
            if (BlobNames.parseBlob(name).isPresent()) {
                addFile(name);
            }
        }
        for (String name : names) {
            OptionalLong id = BlobNames.parseUpload(name);
            if (id.isPresent()) {
                files.remove(BlobNames.blob(id.getAsLong()));
                addUpload(id.getAsLong());
            }
        }
    }

    private void addFile(String name) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            files.put(name, file.length());
        } catch (NoSuchFileException e) {
            return; // replaced in the meantime
        }
    }

    private void addUpload(long id) throws IOException {
        try {
            UploadJournal.State state = UploadJournal.read(directory, id);
            uploads.add(new BlobFindings.PendingUpload(
                    id, Instant.ofEpochMilli(state.createdAt()), state.chunks().size(), state.bytes()));
        } catch (NoSuchFileException | CorruptionException e) {
            return; // being created or finished, or left incomplete by a crash before its id was returned
        }
    }

    /** Accounts for a record. Must be called once per record. */
    void record(StoredRecord record, StoredRecord.Fate fate) {
        if (fate != StoredRecord.Fate.LIVE && fate != StoredRecord.Fate.EXPIRED) {
            return;
        }
        String file = record.blobFile();
        if (file != null) {
            referenced.add(file);
            if (fate == StoredRecord.Fate.LIVE) {
                live++;
                liveBytes += record.valueLength();
            }
        }
    }

    /** Returns the total size of the blob files. */
    long fileBytes() {
        return files.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Returns the findings from the file listing alone, or null if there are no blobs or uploads. */
    @Nullable
    BlobFindings files() {
        return files.isEmpty() && uploads.isEmpty()
                ? null
                : new BlobFindings(files.size(), fileBytes(), null, null, null, null, null, List.copyOf(uploads));
    }

    /**
     * Returns the findings once all records have been seen, or null if there are none. {@code damaged} is null if no
     * blob was read.
     */
    @Nullable
    BlobFindings all(@Nullable Long damaged) throws IOException {
        if (files.isEmpty() && uploads.isEmpty() && live == 0) {
            return null;
        }
        // A blob that has been deleted in the meantime is not an orphan.
        Set<String> there = new HashSet<>(directory.list());
        long orphans = 0;
        long orphanBytes = 0;
        for (Map.Entry<String, Long> file : files.entrySet()) {
            if (!referenced.contains(file.getKey()) && there.contains(file.getKey())) {
                orphans++;
                orphanBytes += file.getValue();
            }
        }
        return new BlobFindings(
                files.size(), fileBytes(), live, liveBytes, orphans, orphanBytes, damaged, List.copyOf(uploads));
    }

    /**
     * Verifies every chunk of every live blob. A concurrent writer may have released a missing blob, so this looks for
     * a newer record of its key before reporting it.
     *
     * @param store must have been opened after the files were listed
     * @param anomalies receives the problems found
     * @return the findings, or null if there are no blobs or uploads
     */
    @Nullable
    BlobFindings verify(ReadOnlyStave store, List<Anomaly> anomalies, ProgressReporter progress) throws IOException {
        progress.begin("verifying blobs");
        int before = anomalies.size();
        AtomicLong done = new AtomicLong();
        ByteBuffer window = ByteBuffer.allocate(BUFFER_SIZE);
        store.walk(KeydirCheck.ignoringDamage(record -> {
            if (!record.inBlob()) {
                return;
            }
            record(record, record.fate());
            byte[] key = record.key();
            try (BlobReader reader = record.fate() == StoredRecord.Fate.LIVE ? store.openReader(key) : null) {
                while (reader != null && reader.read(window.clear()) >= 0) {
                    progress.at(done.addAndGet(window.position()), fileBytes());
                }
            } catch (CorruptionException e) {
                anomalies.add(Anomaly.blob(e, key));
            } catch (StoreIOException e) {
                String file = String.valueOf(record.blobFile());
                if (exists(file)) {
                    throw e;
                }
                missing.put(file, new Missing(key, record.version(), record.valueLength()));
            }
        }));
        for (int i = 0; i < RECHECK_PASSES && !missing.isEmpty(); i++) {
            dropUnreferenced(store);
        }
        missing.forEach((file, record) -> anomalies.add(Anomaly.blob(
                new CorruptionException(file, 0, "a blob of " + record.length + " bytes", "no file"), record.key)));
        return all((long) anomalies.size() - before);
    }

    private boolean exists(String file) {
        try {
            return directory.exists(file);
        } catch (IOException e) {
            return true; // the real problem is the unreadable directory
        }
    }

    /** Drops missing blobs that are no longer referenced. */
    private void dropUnreferenced(ReadOnlyStave store) throws IOException {
        boolean unused = store.refresh();
        Set<String> needed = new HashSet<>();
        store.walk(KeydirCheck.ignoringDamage(record -> {
            if (record.inBlob() && record.fate() == StoredRecord.Fate.LIVE) {
                needed.add(String.valueOf(record.blobFile()));
            }
        }));
        missing.keySet().retainAll(needed);
        for (ListedSegment segment : ManifestFile.read(directory).segments()) {
            if (!segment.isSealed() && !missing.isEmpty()) {
                dropOverwritten(segment);
            }
        }
    }

    /**
     * Drops missing blobs whose key has a newer record in this unsealed segment. The writer deletes the old blob once
     * that record is synced, but readers see the record only after a later write adds a sync marker.
     */
    private void dropOverwritten(ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentHeader header = SegmentHeader.read(file, segment.storeId(), segment.id());
            var unused = new SegmentScanner()
                    .scan(
                            file,
                            header,
                            file.length(),
                            true,
                            record -> missing.values()
                                    .removeIf(old ->
                                            record.sequence() > old.version && Arrays.equals(old.key, record.key())));
        } catch (NoSuchFileException | CorruptionException e) {
            return; // sealed and merged in the meantime, or damaged, which is reported elsewhere
        }
    }
}
