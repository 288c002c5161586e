package io.stave.engine.image;

import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.image.TableHeader;
import io.stave.engine.format.image.TableHeader.SegmentEntry;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.IncrementalSyncFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.TableShape;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Saves tables of the keydir while writes and merges continue (I17):
 *
 * <ol>
 *   <li>Note the last published sequence, the watermark, and then the segments. A merge lists its outputs only after it
 *       has repointed all keys, so no copy in a noted segment is missing from the table.
 *   <li>Copy the table, and note the last appended sequence, which bounds the writes that the copy reflects.
 *   <li>Write and fsync a temporary file.
 *   <li>Fsync the log, so that no crash can undo those writes, and mark it for read-only stores.
 *   <li>{@linkplain #publish Rename} the file, perhaps much later. The directory needs no fsync, because the previous
 *       version stays valid.
 * </ol>
 *
 * <p>Not thread-safe.
 */
public final class TableWriter {

    private final Storage store;
    private final StoreDirectory directory;
    private final LongSupplier published;
    private final Runnable syncLog;

    /** Holds the copy of a table, so that writers do not wait for the disk. */
    private @Nullable Mapping scratch;

    /**
     * Creates a writer.
     *
     * @param published returns the sequence up to which all writes are in the keydir
     * @param syncLog fsyncs the log and appends a sync marker
     */
    public TableWriter(Storage store, LongSupplier published, Runnable syncLog) {
        this.store = store;
        this.directory = store.directory;
        this.published = published;
        this.syncLog = syncLog;
    }

    /**
     * Writes these tables of a fully loaded keydir to temporary files. They share one fsync of the log.
     *
     * @param stop asked after each table whether to skip the rest
     * @return the tables that were written, for {@link #publish} or {@link #discard}
     */
    List<Integer> prepare(CompactKeydir keydir, List<Integer> wanted, BooleanSupplier stop) throws IOException {
        List<Integer> tables = new ArrayList<>();
        store.manifestEditor.persistHistory();
        try {
            for (int table : wanted) {
                tables.add(table);
                write(keydir, table);
                if (stop.getAsBoolean()) {
                    break;
                }
            }
            syncLog.run();
            return tables;
        } catch (ForceFailedException e) {
            throw store.errorHandler.stop(e);
        } catch (IOException | RuntimeException | Error e) {
            discard(tables);
            throw e;
        } finally {
            releaseScratch();
        }
    }

    /** Makes prepared tables part of the image. */
    void publish(List<Integer> tables) throws IOException {
        try {
            for (int table : tables) {
                directory.rename(temporaryName(table), TableFile.name(table));
            }
        } catch (IOException | RuntimeException | Error e) {
            discard(tables);
            throw e;
        }
    }

    /** Deletes prepared tables, unless the store has stopped (I8). */
    void discard(List<Integer> tables) {
        if (!store.errorHandler.failed()) {
            tables.stream().map(TableWriter::temporaryName).forEach(new ObsoleteFiles(directory)::delete);
        }
    }

    private static String temporaryName(int table) {
        return TableFile.name(table) + ".tmp";
    }

    private void write(CompactKeydir keydir, int table) throws IOException {
        long watermark = published.getAsLong();
        List<SegmentEntry> segments = store.segments.list().stream()
                .filter(TableWriter::isIdentifiable)
                .map(TableWriter::entry)
                .toList();
        ByteBuffer slots;
        TableShape shape;
        do {
            slots = scratch(keydir.tableBytes(table));
            shape = keydir.copyTable(table, slots);
        } while (shape == null);
        long lastSequence = lastAppended();

        ManifestEditor manifest = store.manifestEditor;
        TableHeader header = new TableHeader(
                manifest.storeId(),
                table,
                watermark,
                lastSequence,
                manifest.history().idAt(lastSequence),
                TableHeader.hashCheck(store.hash),
                shape,
                stillListed(segments));
        store.errorHandler.check();
        try (WritableFile file = new IncrementalSyncFile(directory.create(temporaryName(table)))) {
            TableFile.write(file, header, slots);
            file.force();
        }
    }

    /** A segment with neither a digest nor a sequence could be mistaken for one that gets its id after a rollback. */
    private static boolean isIdentifiable(Segment segment) {
        return segment.state() == Segment.State.SEALED || segment.maxSequence() >= segment.minSequence();
    }

    /**
     * Omits the inputs of merges that have committed, whose keys the copy may show in the outputs. An open with the
     * previous MANIFEST lacks those outputs, so it must replay the inputs.
     */
    private List<SegmentEntry> stillListed(List<SegmentEntry> segments) {
        Set<Long> listed = store.manifestEditor.manifest().segments().stream()
                .map(ListedSegment::id)
                .collect(Collectors.toSet());
        return segments.stream()
                .filter(segment -> listed.contains(segment.id()))
                .toList();
    }

    private static SegmentEntry entry(Segment segment) {
        boolean sealed = segment.state() == Segment.State.SEALED; // first: only then are the other fields final
        return new SegmentEntry(
                segment.id(),
                sealed,
                segment.digest(),
                (int) segment.tombstoneBytes(),
                (int) Math.min(segment.expiredBytes(), segment.deadBytes()),
                segment.minExpiry());
    }

    private long lastAppended() {
        long last = 0;
        for (Segment segment : store.segments.list()) {
            if (segment.maxSequence() >= segment.minSequence()) {
                last = Math.max(last, segment.maxSequence());
            }
        }
        return Math.max(last, published.getAsLong()); // a merge may have dropped the newest record
    }

    private ByteBuffer scratch(long bytes) {
        if (scratch == null || scratch.length() < bytes) {
            releaseScratch();
            scratch = directory.allocate(Math.max(1, bytes));
        }
        return scratch.buffer();
    }

    private void releaseScratch() {
        if (scratch != null) {
            scratch.release();
            scratch = null;
        }
    }
}
