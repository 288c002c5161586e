package io.stave.engine.damage;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.scrub.ScrubState;
import io.stave.engine.format.scrub.ScrubState.Cursor;
import io.stave.engine.format.segment.StepwiseVerifier;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Queue;
import java.util.stream.Stream;

/**
 * One pass of the scrub over the sealed segments and blobs, in id order. It reports the first damage in a file, and
 * moves on to the next. Not thread-safe.
 */
final class ScrubPass {

    /** This many read errors in a row at one place are damage. */
    private static final int MAX_ATTEMPTS = 3;

    /** Opening a file counts as this many bytes, which bounds a step over small files. */
    private static final int OPEN_BYTES = 16 * 1024;

    private final Storage store;
    private final Queue<ScrubTarget> remaining = new ArrayDeque<>();

    private long lastId;
    private long totalBytes;

    /** The weight of the files before the cursor's. */
    private long passedBytes;

    private Cursor cursor = Cursor.END;
    private int failures;

    private ScrubPass(Storage store) {
        this.store = store;
    }

    /** Begins a pass over the current files. The keydir must be loaded. */
    static ScrubPass begin(Storage store) {
        return resume(store, new ScrubState(0, 0, Long.MAX_VALUE, Cursor.START));
    }

    /** Continues the pass of an earlier process. */
    static ScrubPass resume(Storage store, ScrubState state) {
        ScrubPass pass = new ScrubPass(store);
        StepwiseVerifier verifier = new StepwiseVerifier();
        Stream<ScrubTarget> segments = store.segments.list().stream()
                .filter(segment -> segment.state() == Segment.State.SEALED)
                .map(segment -> new ScrubTarget.OfSegment(segment.listed(), verifier));
        Stream.concat(segments, store.liveBlobs.list().stream().map(ScrubTarget.OfBlob::new))
                .filter(target -> target.id() <= state.lastId())
                .sorted(Comparator.comparingLong(ScrubTarget::id))
                .forEachOrdered(target -> pass.add(target, state.cursor()));
        return pass;
    }

    private void add(ScrubTarget target, Cursor saved) {
        lastId = target.id();
        totalBytes += weight(target);
        if (target.id() < saved.fileId()) {
            passedBytes += weight(target);
            return;
        }
        if (remaining.isEmpty()) {
            Cursor start = target.start();
            cursor = start.fileId() == saved.fileId() && start.fingerprint() == saved.fingerprint() ? saved : start;
        }
        remaining.add(target);
    }

    private static long weight(ScrubTarget target) {
        return target.length() + OPEN_BYTES;
    }

    long totalBytes() {
        return totalBytes;
    }

    long doneBytes() {
        return passedBytes + cursor.offset();
    }

    boolean isComplete() {
        return remaining.isEmpty();
    }

    ScrubState state(long started, long completed) {
        return new ScrubState(started, completed, lastId, cursor);
    }

    /**
     * Verifies about {@code bytes}, and returns how many it has read.
     *
     * @throws IOException if a read has failed, and should be tried again later
     */
    long step(long bytes) throws IOException {
        long read = 0;
        while (read < bytes && !remaining.isEmpty()) {
            ScrubTarget target = remaining.element();
            if (target.isSkipped(store)) {
                nextFile();
            } else {
                read += OPEN_BYTES + verify(target, bytes - read);
            }
        }
        return read;
    }

    private long verify(ScrubTarget target, long bytes) throws IOException {
        long from = cursor.offset();
        try {
            cursor = target.verify(store, cursor, bytes);
            failures = 0;
            long read = cursor.offset() - from;
            if (cursor.offset() >= target.length()) {
                nextFile();
            }
            return read;
        } catch (CorruptionException e) {
            report(target, e);
        } catch (NoSuchFileException e) {
            report(target, new CorruptionException(target.name(), 0, "a file that the store refers to", "no file"));
        } catch (IOException e) {
            failures = canReadOtherFiles() ? failures + 1 : 0;
            if (failures < MAX_ATTEMPTS) {
                throw e;
            }
            report(target, new CorruptionException(target.name(), from, "readable bytes", FileErrors.describe(e)));
        }
        return Math.min(bytes, target.length() - from);
    }

    /** An outage of the disk or a lack of file descriptors says nothing about one file. */
    private boolean canReadOtherFiles() {
        try (ReadableFile file = store.directory.openUncached(ManifestFile.NAME)) {
            return file.read(ByteBuffer.allocate(1), 0) > 0;
        } catch (IOException e) {
            return false;
        }
    }

    private void report(ScrubTarget target, CorruptionException damage) {
        if (target.isInUse(store)) {
            store.events.corruption(damage);
        }
        nextFile();
    }

    private void nextFile() {
        passedBytes += weight(remaining.remove());
        failures = 0;
        cursor = remaining.isEmpty() ? Cursor.END : remaining.element().start();
    }
}
