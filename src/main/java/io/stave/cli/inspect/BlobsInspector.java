package io.stave.cli.inspect;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.StoreIOException;
import io.stave.StoredRecord;
import io.stave.cli.common.ByteForm;
import io.stave.cli.terminal.Progress;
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
 * Looks at the files of blobs and uploads, and hears of the records, to find out which of them are needed. Reads blobs
 * only to verify them.
 */
final class BlobsInspector {

    private static final int WINDOW = 1 << 16;

    /**
     * What was given up before the first is found in it, unless the log rolls just then; then the second one shows it.
     */
    private static final int ROUNDS = 2;

    /**
     * Those that there were before records were looked at: a record that refers to a later one was not there either.
     */
    private final Map<String, Long> files = new TreeMap<>();

    private final StoreDirectory directory;
    private final List<BlobFindings.Upload> uploads = new ArrayList<>();
    private final Set<String> referred = new HashSet<>();
    private long live;
    private long liveBytes;

    /** Live records whose blob is not there, by its name. */
    private final Map<String, Missing> missing = new TreeMap<>();

    private record Missing(byte[] key, long version, long length) {}

    /** Looks at the files. */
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
            return; // its value has been replaced since
        }
    }

    private void addUpload(long id) throws IOException {
        try {
            UploadJournal.State state = UploadJournal.read(directory, id);
            uploads.add(new BlobFindings.Upload(
                    id, Instant.ofEpochMilli(state.begun()), state.chunks().size(), state.bytes()));
        } catch (NoSuchFileException | CorruptionException e) {
            return; // it is being ended, or begun; or a crash has left it so, and nobody knows its id
        }
    }

    /** Hears of a record; each one once. */
    void record(StoredRecord record, StoredRecord.Fate fate) {
        if (fate != StoredRecord.Fate.LIVE && fate != StoredRecord.Fate.EXPIRED) {
            return;
        }
        String file = record.blobFile();
        if (file != null) {
            referred.add(file);
            if (fate == StoredRecord.Fate.LIVE) {
                live++;
                liveBytes += record.valueLength();
            }
        }
    }

    /** The bytes of the files of blobs. */
    long fileBytes() {
        return files.values().stream().mapToLong(Long::longValue).sum();
    }

    /** What was found, without a look at records; null if there is nothing. */
    @Nullable
    BlobFindings files() {
        return files.isEmpty() && uploads.isEmpty()
                ? null
                : new BlobFindings(files.size(), fileBytes(), null, null, null, null, null, List.copyOf(uploads));
    }

    /** What was found, with all records; null if there is nothing. {@code damaged} is null if no blob was read. */
    @Nullable
    BlobFindings all(@Nullable Long damaged) throws IOException {
        if (files.isEmpty() && uploads.isEmpty() && live == 0) {
            return null;
        }
        // What has been replaced and deleted meanwhile is none.
        Set<String> there = new HashSet<>(directory.list());
        long orphans = 0;
        long orphanBytes = 0;
        for (Map.Entry<String, Long> file : files.entrySet()) {
            if (!referred.contains(file.getKey()) && there.contains(file.getKey())) {
                orphans++;
                orphanBytes += file.getValue();
            }
        }
        return new BlobFindings(
                files.size(), fileBytes(), live, liveBytes, orphans, orphanBytes, damaged, List.copyOf(uploads));
    }

    /**
     * Reads every blob that a live record refers to, chunk by chunk. One that is missing may have been given up by a
     * writer meanwhile: then there is a newer record of its key, which is looked for before anything is said.
     *
     * @param store opened after the files were looked at
     * @param anomalies is told what is wrong
     * @return what was found; null if there is nothing
     */
    @Nullable
    BlobFindings verify(ReadOnlyStave store, List<Anomaly> anomalies, Progress progress) throws IOException {
        progress.begin("verifying blobs");
        int before = anomalies.size();
        AtomicLong done = new AtomicLong();
        ByteBuffer window = ByteBuffer.allocate(WINDOW);
        store.walk(KeydirCheck.sound(record -> {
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
                anomalies.add(Anomaly.blob(e, ByteForm.AUTO.show(key)));
            } catch (StoreIOException e) {
                String file = String.valueOf(record.blobFile());
                if (exists(file)) {
                    throw e;
                }
                missing.put(file, new Missing(key, record.version(), record.valueLength()));
            }
        }));
        for (int i = 0; i < ROUNDS && !missing.isEmpty(); i++) {
            forgetGivenUp(store);
        }
        missing.forEach((file, record) -> anomalies.add(Anomaly.blob(
                new CorruptionException(file, 0, "a blob of " + record.length + " bytes", "no file"),
                ByteForm.AUTO.show(record.key))));
        return all((long) anomalies.size() - before);
    }

    private boolean exists(String file) {
        try {
            return directory.exists(file);
        } catch (IOException e) {
            return true; // then the directory cannot be read, and that is what is wrong
        }
    }

    /** Those that nothing refers to any more are not missing. */
    private void forgetGivenUp(ReadOnlyStave store) throws IOException {
        boolean unused = store.refresh();
        Set<String> needed = new HashSet<>();
        store.walk(KeydirCheck.sound(record -> {
            if (record.inBlob() && record.fate() == StoredRecord.Fate.LIVE) {
                needed.add(String.valueOf(record.blobFile()));
            }
        }));
        missing.keySet().retainAll(needed);
        for (ListedSegment segment : ManifestFile.read(directory).segments()) {
            if (!segment.isSealed() && !missing.isEmpty()) {
                forgetReplaced(segment);
            }
        }
    }

    /**
     * Those whose key has a newer record are not missing either: a writer deletes a blob when that is forced, which a
     * reader hears of by a sync marker, and that comes with a later write.
     */
    private void forgetReplaced(ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentHeader header = SegmentHeader.read(file, segment.storeId(), segment.id());
            var unused = new SegmentScanner().scan(file, header, file.length(), true, record -> missing.values()
                    .removeIf(old -> record.sequence() > old.version && Arrays.equals(old.key, record.key())));
        } catch (NoSuchFileException | CorruptionException e) {
            return; // it was sealed and merged meanwhile; or is damaged, which is said elsewhere
        }
    }
}
