package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.StoreClosedException;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeyRange;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.HintBuilder;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One thread of a round: walks some of the inputs, one after the other, and copies what must survive into outputs of
 * its own. The workers of a round have different inputs.
 *
 * <p>Used by one thread at a time.
 */
final class MergeWorker {

    /** The bytes read or written between two reports to {@link MergeContext#moved}. */
    private static final int REPORT_EVERY = 16 << 10;

    private final MergeContext context;
    private final List<Segment> inputs;
    private final long outputLength;

    /** The inputs whose tombstones the rule has considered; shared by all workers. */
    private final Set<Segment> shown;

    /** Has judged already, and is only asked here. */
    private final TombstoneRule tombstones;

    private final BooleanSupplier broken;

    private final KeyHash hash;
    private final Fingerprint fingerprint = new Fingerprint();
    private final KeyRange key = new KeyRange();
    private final Location location = new Location();
    private final SegmentScanner scanner = new SegmentScanner();
    private final KeyPrefetcher prefetcher;

    private final List<MergeOutput.Made> outputs = new ArrayList<>();
    private final List<Long> created = new ArrayList<>();
    private final List<HintBuffer> hintBuffers = new ArrayList<>();
    private @Nullable MergeOutput output;
    private @Nullable IOException outputFailure;
    private long unreported;

    long recordsCopied;
    long recordsDropped;
    long tombstonesKept;
    long tombstonesDropped;

    /** The largest sequence of a record that may have hidden older ones and was dropped. */
    long newestDropped;

    /**
     * Creates a worker for {@code inputs}, which begins a new output after {@code outputLength} bytes.
     *
     * @param broken whether another worker has failed, so that the round is given up
     */
    MergeWorker(
            MergeContext context,
            List<Segment> inputs,
            long outputLength,
            Set<Segment> shown,
            TombstoneRule tombstones,
            BooleanSupplier broken) {
        this.context = context;
        this.inputs = inputs;
        this.outputLength = outputLength;
        this.shown = shown;
        this.tombstones = tombstones;
        this.broken = broken;
        this.hash = context.store().hash();
        this.prefetcher = new KeyPrefetcher(hash, context.store().reads()::prefetch);
    }

    /** The finished outputs; all of them after {@link #finish}. */
    List<MergeOutput.Made> outputs() {
        return outputs;
    }

    /** The ids of all files that this worker has created. */
    List<Long> created() {
        return created;
    }

    /**
     * Lets the rule consider all records of these inputs that may hide older ones; throws
     * {@link UnmergeableSegmentException} as {@link #copy}.
     */
    void show(List<Segment> holding) throws IOException {
        scanAll(holding, (input, record) -> {
            if (record.tombstone() || record.hasExpiry()) {
                hash(record);
                if (mayShadow(record) || (record.expiry() <= context.now() && isCurrent(input, record))) {
                    tombstones.consider(fingerprint.high, record.sequence());
                }
            }
        });
    }

    /**
     * Copies what must survive of the inputs.
     *
     * @throws UnmergeableSegmentException if one of them cannot be merged
     */
    void copy() throws IOException {
        scanAll(inputs, this::take);
    }

    /** Forces the outputs, and writes their hints. */
    void finish() throws IOException {
        finishOutput();
        for (MergeOutput.Made made : outputs) {
            buildHint(made);
            made.hint().close();
        }
    }

    /** Closes an output that is still open, and frees memory. */
    void close() throws IOException {
        hintBuffers.forEach(HintBuffer::close);
        MergeOutput current = output;
        if (current != null) {
            output = null;
            current.close();
        }
    }

    /** Takes the records of an input. */
    private interface Visitor {
        void record(Segment input, RecordCursor record) throws IOException;
    }

    private void scanAll(List<Segment> scanned, Visitor visitor) throws IOException {
        for (Segment input : scanned) {
            scan(input, visitor);
        }
        report();
    }

    private void scan(Segment input, Visitor visitor) throws IOException {
        try (ReadableFile file = context.store().directory().open(input.name())) {
            SegmentHeader header = SegmentHeader.read(file, input.storeId(), input.id());
            prefetcher.begin();
            ScanResult result = scanner.scan(file, header, input.length(), false, record -> {
                if (context.cancelled().getAsBoolean()) {
                    throw new StoreClosedException();
                }
                if (broken.getAsBoolean()) {
                    throw new CancellationException("another thread has failed");
                }
                moved(record.length());
                prefetcher.at(record);
                visitor.record(input, record);
            });
            if (result.end() != input.length() || result.digest() != input.digest()) {
                throw damaged(input, result.stoppedAt(), result.expected(), result.actual());
            }
        } catch (CorruptionException e) {
            throw damaged(input, e.offset(), e.expected(), e.actual());
        } catch (UnmergeableSegmentException e) {
            throw e;
        } catch (IOException e) {
            if (e == outputFailure || e instanceof ForceFailedException) {
                throw e;
            }
            context.log()
                    .warn(
                            input.name() + " cannot be read, so it is not merged now: " + e
                                    + ". It is tried again; see to the disk.",
                            e);
            throw new UnmergeableSegmentException(input, false);
        }
    }

    private UnmergeableSegmentException damaged(Segment input, long offset, String expected, String actual) {
        context.store()
                .events()
                .corruption(new CorruptionException(
                        input.name(),
                        offset,
                        expected,
                        actual,
                        "The segment is not merged and stays as it is; other keys in it can be read. Check the disk, and put"
                                + " those that cannot again or restore a copy."));
        return new UnmergeableSegmentException(input, true);
    }

    private void moved(long bytes) {
        unreported += bytes;
        if (unreported >= REPORT_EVERY) {
            report();
        }
    }

    private void report() {
        context.moved().accept(unreported);
        unreported = 0;
    }

    private void hash(RecordCursor record) {
        key.at(record.buffer(), record.keyPosition(), record.keyLength());
        hash.hash(record.buffer(), record.keyPosition(), record.keyLength(), fingerprint);
    }

    private void take(Segment input, RecordCursor record) throws IOException {
        hash(record);
        if (!record.tombstone() && isLive(input, record)) {
            append(record, false);
            recordsCopied++;
        } else if (mayShadow(record) && mustKeep(input, record)) {
            append(record, true);
            tombstonesKept++;
        } else if (record.tombstone()) {
            tombstonesDropped++;
        } else {
            recordsDropped++;
        }
    }

    private boolean mustKeep(Segment input, RecordCursor record) {
        if (shown.add(input)) {
            // The rule has not considered this input. It is read to its end for the sake of the others, and then the
            // round starts over.
            return true;
        }
        if (record.sequence() > context.keepBehind() || tombstones.mustKeep(record.sequence())) {
            return true;
        }
        newestDropped = Math.max(newestDropped, record.sequence());
        return false;
    }

    /** Remembers a failure of the output, which is no fault of the input. */
    private void append(RecordCursor record, boolean asTombstone) throws IOException {
        try {
            MergeOutput target = outputFor(record.length());
            if (asTombstone) {
                target.appendTombstone(record);
            } else {
                target.append(record);
            }
            moved(record.length());
        } catch (IOException e) {
            outputFailure = e;
            throw e;
        }
    }

    /**
     * Whether the keydir points at this put, and it has not expired. An expired one is removed from the keydir here, as
     * by a sweep, so that nothing points at it when its segment is deleted.
     */
    private boolean isLive(Segment input, RecordCursor record) {
        boolean there = isCurrent(input, record);
        if (there && record.hasExpiry() && record.expiry() <= context.now()) {
            context.keydirUpdater().expire(fingerprint.high, fingerprint.low, key, location);
            return false;
        }
        return there;
    }

    /** Whether the keydir points at this record, whose key was hashed before. */
    private boolean isCurrent(Segment input, RecordCursor record) {
        return inKeydir() && location.segment == input.handle() && location.offset == record.offset();
    }

    /** Looks up the key that was hashed last; {@link #location} is filled if it is there. */
    private boolean inKeydir() {
        return context.store().reads().findPublished(fingerprint.high, fingerprint.low, key, location);
    }

    /**
     * Whether a record that is not live may hide older records of its key (I6): a tombstone, or an expired put that was
     * swept. The clock may have been set back since the sweep, so only the keydir tells: if it has a location for the
     * key, that record is newer and hides the older ones itself.
     */
    private boolean mayShadow(RecordCursor record) {
        return record.tombstone() || (record.hasExpiry() && !inKeydir());
    }

    private MergeOutput outputFor(int length) throws IOException {
        MergeOutput current = output;
        if (current != null && current.length() + length > outputLength) {
            finishOutput();
            current = null;
        }
        if (current == null) {
            long id = context.store().manifestEditor().newFileId();
            created.add(id);
            HintBuffer hint = context.store().hints().newBuffer();
            hintBuffers.add(hint);
            current = MergeOutput.create(
                    context.store().directory(),
                    context.store().manifestEditor().storeId(),
                    id,
                    outputLength,
                    context.store().space(),
                    hint);
            output = current;
        }
        return current;
    }

    private void finishOutput() throws IOException {
        MergeOutput current = output;
        if (current != null) {
            try (current) {
                outputs.add(current.finish());
            }
            output = null;
        }
    }

    private void buildHint(MergeOutput.Made made) throws IOException {
        long id = made.listed().id();
        if (!makeRoomForHint(id, made.hintBytes())) {
            return;
        }
        try {
            HintBuilder hints = context.store().hints();
            if (!hints.buildOfCopies(
                    made.listed(), made.records(), made.hint(), made.distinctKeys(), context.cancelled())) {
                throw new StoreClosedException();
            }
            context.store().space().round().copied(made.hintBytes());
            context.store().health().recoverable().succeeded(Work.HINTS);
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            context.store().space().round().notCopied(made.hintBytes());
            context.store().health().recoverable().failed(Work.HINTS, e);
        }
    }

    private boolean makeRoomForHint(long id, long bytes) throws IOException {
        try {
            if (context.store().space().makeRoomForHintOfCopies(bytes)) {
                return true;
            }
            NoSpaceException noSpace = new NoSpaceException(HintFile.name(id), "what is left is kept for merges");
            context.store().health().recoverable().failed(Work.HINTS, noSpace);
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            context.store().health().recoverable().failed(Work.HINTS, e);
        }
        return false;
    }
}
