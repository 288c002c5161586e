package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.KnownDamage.Blocker;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentIdentity;
import java.io.Closeable;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads and verifies records of a merge's inputs, in ascending order within each. It reads across short gaps, so the
 * kernel sees a sequential scan and reads ahead. Every failure is an {@link UnmergeableSegmentException}.
 */
final class InputReader implements Closeable {

    private final MergeContext context;
    private final MergeProgress progress;
    private final SegmentWalk walk = new SegmentWalk();
    private final Set<Segment> identified = new HashSet<>();
    private @Nullable Segment current;
    private @Nullable ReadableFile file;

    InputReader(MergeContext context, MergeProgress progress) {
        this.context = context;
        this.progress = progress;
    }

    /** Returns the record that an entry describes, valid until the next call. */
    RecordCursor read(Segment input, KeyEntry entry) throws UnmergeableSegmentException {
        RecordCursor record = next(input, entry.offset(), entry);
        if (record == null || record.sequence() != entry.sequence() || record.length() != entry.length()) {
            String expected = "a record of " + entry.length() + " bytes with version " + entry.sequence();
            throw damaged(
                    input, new CorruptionException(input.name(), entry.offset(), expected, "another record"), entry);
        }
        return record;
    }

    /** Returns the record at {@code offset} or, if control records are there, after them; null at the end. */
    @Nullable
    RecordCursor next(Segment input, long offset) throws UnmergeableSegmentException {
        return next(input, offset, null);
    }

    private @Nullable RecordCursor next(Segment input, long offset, @Nullable KeyEntry entry)
            throws UnmergeableSegmentException {
        try {
            if (!input.equals(current)) {
                close();
                file = context.store().directory.open(input.name());
                checkIdentity(input, file);
                walk.open(file, input, offset, input.length());
                current = input;
            }
            long gap = Math.min(offset - walk.offset(), FileWindow.CAPACITY);
            walk.seek(offset);
            RecordCursor record = walk.next();
            progress.moved(gap + walk.offset() - offset);
            return record;
        } catch (CorruptionException e) {
            throw damaged(input, e, entry);
        } catch (IOException e) {
            if (!input.isFileLost()) { // that is reported when it is restored
                context.logger()
                        .warn(
                                input.name() + " cannot be read and is skipped by this merge: " + e
                                        + ". It will be retried; check the disk.",
                                e);
            }
            throw new UnmergeableSegmentException(input, null);
        }
    }

    /** The outputs get their own digests, so nothing could expose another copy's records afterwards (I21). */
    private void checkIdentity(Segment input, ReadableFile opened) throws IOException {
        ListedSegment listed = input.listed();
        StoreDirectory directory = context.store().directory;
        // The known damage may be just that: intact records with another digest.
        if (identified.add(input)
                && (input.damaged()
                        ? SegmentIdentity.isPartlyOfAnotherCopy(directory, opened, listed, this::scanned)
                        : SegmentIdentity.isOfAnotherCopy(directory, opened, listed, this::scanned))) {
            throw SegmentIdentity.ofAnotherCopy(listed, "the MANIFEST", FileHeader.FOREIGN_FILE_ADVICE);
        }
    }

    private void scanned(RecordCursor record) {
        progress.moved(record.length());
        progress.advance(0); // lets a close cancel the scan
    }

    /** The unmasked checksum of the record that was returned last. */
    int checksum() {
        return walk.checksum();
    }

    /**
     * Reports damage in an input, and returns the exception that excludes it.
     *
     * @param entry the live record that is corrupt, or null if the input is scanned for lack of a hint
     */
    UnmergeableSegmentException damaged(Segment input, CorruptionException e, @Nullable KeyEntry entry) {
        if (context.store().segments.isLost(input)) { // it has read another program's file, not the store's
            return new UnmergeableSegmentException(input, null);
        }
        String remedy = entry == null
                ? "Then close the store, and run 'stave repair'."
                : "'stave verify' names the affected keys: put them again or delete them.";
        CorruptionException damage = new CorruptionException(
                input.name(),
                e.offset(),
                e.expected(),
                e.actual(),
                "The segment is left unmerged; its other keys remain readable. Check the disk. " + remedy);
        context.store().events.corruption(entry == null ? damage : damage.withKey(entry.key()));
        return new UnmergeableSegmentException(
                input, entry == null ? new Blocker(null, e.offset()) : new Blocker(entry.key(), entry.offset()));
    }

    /** Closes the current input. The reader stays usable. */
    @Override
    public void close() throws IOException {
        ReadableFile open = file;
        current = null;
        file = null;
        if (open != null) {
            open.close();
        }
    }
}
