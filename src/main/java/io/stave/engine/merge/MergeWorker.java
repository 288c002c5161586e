package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.StoreClosedException;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One thread's part of a merge round: scans its own inputs in turn and copies the surviving records into its own
 * outputs.
 *
 * <p>Not thread-safe.
 */
final class MergeWorker {

    /** The bytes read or written between two reports to {@link MergeContext#moved}. */
    private static final int REPORT_EVERY = 16 << 10;

    private final MergeContext context;
    private final List<Segment> inputs;
    private final long outputLength;

    /** The inputs whose tombstones the rule has considered. Shared by all workers. */
    private final Set<Segment> shown;

    /** Already evaluated, and only queried here. */
    private final TombstoneRule tombstones;

    private final BooleanSupplier broken;

    private final KeyHash hash;
    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice key = new KeySlice();
    private final Location location = new Location();
    private final SegmentScanner scanner = new SegmentScanner();
    private final KeyPrefetcher prefetcher;

    private final List<MergeOutput.Finished> outputs = new ArrayList<>();
    private final List<Long> created = new ArrayList<>();
    private final List<HintBuffer> hintBuffers = new ArrayList<>();
    private @Nullable MergeOutput output;
    private @Nullable IOException outputFailure;
    private long unreported;

    /** The dictionary of the current group's outputs. */
    private @Nullable Dictionary dictionary;

    /** The samples of a new dictionary, while its origin is being written; see {@link SegmentDictionaries}. */
    private ValueSampler.@Nullable Sources samples;

    long recordsCopied;
    long recordsDropped;
    long tombstonesKept;
    long tombstonesDropped;

    /** The highest sequence of a dropped record that may have shadowed older ones. */
    long newestDropped;

    /**
     * Creates a worker for {@code inputs} that starts a new output every {@code outputLength} bytes.
     *
     * @param broken whether another worker has failed, which abandons the round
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

    /** The finished outputs; complete after {@link #copy}. */
    List<MergeOutput.Finished> outputs() {
        return outputs;
    }

    /** The ids of all files that this worker has created. */
    List<Long> created() {
        return created;
    }

    /**
     * Submits to the tombstone rule every record of these inputs that may shadow older ones. Throws
     * {@link UnmergeableSegmentException} like {@link #copy}.
     */
    void collectTombstones(List<Segment> holding) throws IOException {
        scanAll(holding, (input, record) -> {
            if (record.tombstone() || record.hasExpiry()) {
                hash(record);
                if (mayShadow(record) || (record.expiry() <= context.now() && isCurrent(input, record))) {
                    tombstones.consider(input, record, fingerprint.high);
                }
            }
        });
    }

    /**
     * Copies the surviving records of the inputs, and fsyncs the outputs.
     *
     * @throws UnmergeableSegmentException if an input cannot be merged
     */
    void copy() throws IOException {
        for (RoundEncoding.Group group : context.encoding().groups()) {
            List<Segment> share =
                    inputs.stream().filter(group.inputs()::contains).toList();
            if (!share.isEmpty()) {
                copyGroup(group, share);
            }
        }
    }

    private void copyGroup(RoundEncoding.Group group, List<Segment> share) throws IOException {
        // If several threads share a new dictionary, it gets no origin.
        ValueSampler.Sources sources = share.size() == group.inputs().size() ? group.trainedOn() : null;
        Predicate<Segment> sampled = input -> sources != null && sources.contains(input);
        dictionary = group.dictionary();
        try (Recoder recoder = new Recoder(dictionary)) {
            Visitor copier = (input, record) -> take(input, record, recoder);
            samples = sources;
            scanAll(share.stream().filter(sampled).toList(), copier);
            samples = null;
            scanAll(share.stream().filter(sampled.negate()).toList(), copier);
        }
        finishOutput();
    }

    /** Writes the hints of the outputs. */
    void writeHints() throws IOException {
        for (MergeOutput.Finished made : outputs) {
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

    /** Receives the records of an input. */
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

            prefetcher.begin();
            SegmentVerifier.scan(scanner, file, input.listed(), record -> {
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

        } catch (CorruptionException e) {
            throw damaged(input, e);
        } catch (UnmergeableSegmentException e) {
            throw e;
        } catch (IOException e) {
            if (e == outputFailure || e instanceof ForceFailedException) {
                throw e;
            }
            context.logger()
                    .warn(
                            input.name() + " cannot be read and is skipped by this merge: " + e
                                    + ". It will be retried; check the disk.",
                            e);
            throw new UnmergeableSegmentException(input, false);
        }
    }

    private UnmergeableSegmentException damaged(Segment input, CorruptionException e) {
        context.store()
                .events()
                .corruption(new CorruptionException(
                        input.name(),
                        e.offset(),
                        e.expected(),
                        e.actual(),
                        "The segment is left unmerged; its other keys remain readable. Check the disk. Then close"
                                + " the store, restore the file if a backup has it, and run 'stave repair'."));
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

    private void take(Segment input, RecordCursor record, Recoder recoder) throws IOException {
        hash(record);
        // A sample that was deleted during this round becomes garbage in the origin, which makes the dictionary stale.
        if (!record.tombstone() && (isLive(input, record) || (samples != null && samples.contains(input, record)))) {
            append(record, recoder.recode(record), false);
            recordsCopied++;
        } else if (mayShadow(record) && mustKeep(input, record)) {
            append(record, null, true);
            tombstonesKept++;
        } else if (record.tombstone()) {
            tombstonesDropped++;
        } else {
            recordsDropped++;
        }
    }

    private boolean mustKeep(Segment input, RecordCursor record) {
        if (shown.add(input)) {
            // The rule has not considered this input. Keep scanning to discover any others, then restart the round.
            return true;
        }
        if (record.sequence() > context.retainAfter() || tombstones.mustKeep(record.sequence())) {
            return true;
        }
        newestDropped = Math.max(newestDropped, record.sequence());
        return false;
    }

    /** Remembers an output failure, so that it is not blamed on the input. */
    private void append(RecordCursor record, Recoder.@Nullable Value recoded, boolean asTombstone) throws IOException {
        int length = recoded == null ? record.length() : recoded.recordLength(record);
        try {
            MergeOutput target = outputFor(length);
            if (asTombstone) {
                target.appendTombstone(record);
            } else {
                target.append(record, recoded);
            }
            moved(length);
        } catch (IOException e) {
            outputFailure = e;
            throw e;
        }
    }

    /**
     * Whether the keydir points to this put and it has not expired. An expired put is removed from the keydir here, as
     * in a sweep, so that nothing points into its segment once that is deleted.
     */
    private boolean isLive(Segment input, RecordCursor record) {
        boolean there = isCurrent(input, record);
        if (there && record.hasExpiry() && record.expiry() <= context.now()) {
            context.keydirUpdater().expire(fingerprint.high, fingerprint.low, key, location);
            return false;
        }
        return there;
    }

    /** Whether the keydir points to this record, whose key must already be hashed. */
    private boolean isCurrent(Segment input, RecordCursor record) {
        return inKeydir() && location.segment == input.handle() && location.offset == record.offset();
    }

    /** Looks up the most recently hashed key, filling {@link #location} if it is present. */
    private boolean inKeydir() {
        return context.store().reads().findPublished(fingerprint.high, fingerprint.low, key, location);
    }

    /**
     * Whether a dead record may shadow older records of its key (I6): a tombstone, or an expired put that was swept.
     * The clock may have gone back since the sweep, so only the keydir is reliable: if it has the key, that record is
     * newer and shadows the older ones itself.
     */
    private boolean mayShadow(RecordCursor record) {
        return record.tombstone() || (record.hasExpiry() && !inKeydir());
    }

    private MergeOutput outputFor(int length) throws IOException {
        MergeOutput current = output;
        if (current != null && samples == null && current.length() + length > outputLength) {
            finishOutput();
            current = null;
        }
        if (current == null) {
            long id = context.store().manifestEditor().newOutputId();
            created.add(id);
            if (samples != null && dictionary != null) {
                dictionary = dictionary.withOrigin(id);
            }
            HintBuffer hint = context.store().hints().newBuffer();
            hintBuffers.add(hint);
            current = new MergeOutput(context, id, outputLength, dictionary, hint);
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

    private void buildHint(MergeOutput.Finished made) throws IOException {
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
            context.store().errorHandler().recoverable().succeeded(Work.HINTS);
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            context.store().space().round().notCopied(made.hintBytes());
            context.store().errorHandler().recoverable().failed(Work.HINTS, e);
        }
    }

    private boolean makeRoomForHint(long id, long bytes) throws IOException {
        try {
            if (context.store().space().makeRoomForHintOfCopies(bytes)) {
                return true;
            }
            NoSpaceException noSpace =
                    new NoSpaceException(HintFile.name(id), "the remaining space is reserved for merges");
            context.store().errorHandler().recoverable().failed(Work.HINTS, noSpace);
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            context.store().errorHandler().recoverable().failed(Work.HINTS, e);
        }
        return false;
    }
}
