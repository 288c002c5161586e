package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.hint.HintBatch;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.MappedFile;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.agrona.collections.IntHashSet;
import org.jspecify.annotations.Nullable;

/**
 * One merge round: copies the surviving records of some sealed segments into new ones. Survivors are live records and
 * tombstones that may still shadow something; an expired put may also become a tombstone. The outputs are fsynced and
 * have hints, but are not in the MANIFEST yet, and {@link #discard} deletes them.
 *
 * <p>The round works in batches of hint entries, which bound its heap. A background round usually needs just one.
 *
 * <pre>
 *   hints --&gt; SurvivorSelector --&gt; batch in key order --&gt; TombstoneRule --&gt; one run of each output's hint
 *               |                                               |
 *             keydir                                        FileOrder --&gt; InputReader --&gt; MergeOutput
 * </pre>
 *
 * Only the puts that are copied are read from the inputs. Not thread-safe.
 */
final class MergeJob {

    /** The length of a batch's entries. It exceeds a run of a log segment's hint, so that several usually fit. */
    static final int MAX_BATCH_BYTES = HintSorter.MAX_BYTES / 4 * 5;

    /** The same limit in output lengths, which keeps the heap small if the segments are. */
    private static final int MAX_BATCH_OUTPUTS = 4;

    private final MergeContext context;
    private final Consumer<HintBatch> betweenBatches;
    private final List<Segment> inputs;
    private final MergeProgress progress;
    private final TombstoneRule rule;
    private final InputReader reader;
    private final long outputLength;

    /** Until it is copied, an entry identifies its segment by the index in {@link #inputs}, and then by handle. */
    private final HintBatch batch = new HintBatch();

    private int batches;

    /** The work that was planned for the rule and not done yet. */
    private long unspentRuleWork;

    /** Where each input would start if they were concatenated in the order of copying. */
    private final long[] starts;

    /** Upper bounds on what is left to copy: of the inputs that are not fully selected, and of the batch. */
    private long unselectedBytes;

    private long batchBytes;

    private final List<Long> created = new ArrayList<>();
    private final List<MergeOutput.Finished> outputs = new ArrayList<>();
    private @Nullable MergeOutput output;

    /** The dictionary of the current group's outputs. */
    private @Nullable Dictionary dictionary;

    private long inputRecords;
    private long inputTombstones;
    private long recordsCopied;
    private long tombstonesCopied;
    private long putsToTombstones;
    private long newestDropped;
    private boolean retainedAny;

    /**
     * Creates a round.
     *
     * @param live all segments of the store
     * @param betweenBatches receives the empty batch, and may free it and wait
     */
    MergeJob(MergeContext context, List<Segment> inputs, List<Segment> live, Consumer<HintBatch> betweenBatches) {
        this.betweenBatches = betweenBatches;
        this.context = context;
        this.inputs = List.copyOf(inputs);
        this.progress = new MergeProgress(context);
        this.reader = new InputReader(context, progress);
        this.outputLength = context.store().sizing.ofMerge(inputs);
        this.starts = new long[inputs.size()];
        Set<Segment> merged = Set.copyOf(inputs);
        List<Segment> others =
                live.stream().filter(segment -> !merged.contains(segment)).toList();
        this.rule = new TombstoneRule(context.store().hash, others, this::reportUnlessLost, work -> {
            unspentRuleWork -= work;
            progress.advance(work);
        });
    }

    private void reportUnlessLost(CorruptionException damage) {
        if (!context.store().segments.isLost(damage.file())) {
            context.store().events.corruption(damage);
        }
    }

    /**
     * Copies the surviving records. After a failure the outputs are unusable, because tombstones may have been dropped
     * on the assumption that all inputs would be deleted.
     *
     * @throws UnmergeableSegmentException if an input must be excluded
     */
    void copy() throws IOException {
        long[] work = inputs.stream().mapToLong(SurvivorSelector::estimateWork).toArray();
        long[] bytes = inputs.stream().mapToLong(MergeSpace::maxBytesToCopy).toArray();
        for (int i = 0; i < work.length; i++) {
            progress.plan(work[i]);
            unselectedBytes += bytes[i];
        }
        FileWindow window = new FileWindow();
        for (RoundEncoding.Group group : context.encoding().groups()) {
            batch.clear();
            dictionary = group.dictionary();
            try (reader;
                    Recoder recoder = new Recoder(dictionary)) {
                SurvivorSelector.Room room = entryBytes -> makeRoom(entryBytes, group, recoder);
                long start = 0;
                for (int i : copyOrder(group)) {
                    starts[i] = start;
                    start += inputs.get(i).length();
                    Segment input = inputs.get(i);
                    long done = !group.hasSamples(input) && leavesNothing(input)
                            ? skip(input)
                            : select(
                                    new SurvivorSelector(context, progress, batch, room, input, i, group.trainedOn()),
                                    window);
                    progress.plan(done - work[i]);
                    unselectedBytes -= bytes[i];
                }
                copyBatch(group, recoder);
            }
            finishOutput();
        }
        progress.reportBytes();
    }

    /**
     * Whether an input's counters prove that none of its records survives (I6, I7). Each was then replaced by a newer
     * one, was dropped, or has expired without shadowing anything.
     */
    private boolean leavesNothing(Segment input) {
        if (!input.isFullyTracked() || input.liveBytes() != 0 || input.tombstoneBytes() != 0) {
            return false;
        }
        long expired = input.newestExpired(); // after the live bytes, which a sweep lowers last
        return expired <= context.retainAfter() && rule.precedesAll(expired);
    }

    // These two return the work that an input takes.

    private long skip(Segment input) {
        inputRecords += input.maxSequence() - input.minSequence() + 1;
        newestDropped = Math.max(newestDropped, input.newestExpired());
        return 0;
    }

    private long select(SurvivorSelector selector, FileWindow window) throws IOException {
        selector.run(window);
        inputRecords += selector.records();
        inputTombstones += selector.tombstones();
        return selector.work();
    }

    /** The samples of a new dictionary come first, for its origin. Then the order is by age. */
    private List<Integer> copyOrder(RoundEncoding.Group group) {
        return IntStream.range(0, inputs.size())
                .filter(i -> group.inputs().contains(inputs.get(i)))
                .boxed()
                .sorted(Comparator.comparing(i -> !group.hasSamples(inputs.get(i))))
                .toList();
    }

    private void makeRoom(long entryBytes, RoundEncoding.Group group, Recoder recoder) throws IOException {
        long limit = Math.min(MAX_BATCH_BYTES, MAX_BATCH_OUTPUTS * outputLength);
        if (batch.count() > 0 && batch.entryBytes() + entryBytes > limit) {
            copyBatch(group, recoder);
            if (output != null) {
                output.endBatch(unselectedBytes);
            }
            batch.clear();
            betweenBatches.accept(batch);
        }
    }

    private void copyBatch(RoundEncoding.Group group, Recoder recoder) throws IOException {
        batches++;
        batch.mergeRuns(() -> progress.advance(MergeProgress.COMPARISON));
        dropTombstones();
        FileOrder order = new FileOrder(batch, starts, progress);
        for (int i = order.next(); i >= 0; i = order.next()) {
            append(i, group, recoder);
        }
    }

    private void dropTombstones() {
        BitSet candidates = new BitSet();
        for (int i = 0; i < batch.count(); i++) {
            KeyEntry entry = batch.entry(i);
            batchBytes += lengthOfCopy(entry);
            if (entry.tombstone() && entry.sequence() > context.retainAfter()) {
                retainedAny = true;
            } else if (entry.tombstone()) {
                candidates.set(i);
            }
        }
        unspentRuleWork = rule.estimateWork(candidates.cardinality());
        progress.plan(unspentRuleWork);
        BitSet droppable = rule.droppable(batch, candidates);
        for (int i = droppable.nextSetBit(0); i >= 0; i = droppable.nextSetBit(i + 1)) {
            newestDropped = Math.max(newestDropped, batch.entry(i).sequence());
            batchBytes -= lengthOfCopy(batch.entry(i));
        }
        progress.plan(-unspentRuleWork - MergeProgress.surviving(droppable.cardinality(), 0));
        batch.remove(droppable);
    }

    private static int lengthOfCopy(KeyEntry entry) {
        return entry.tombstone() ? RecordFormat.length(entry.keyLength(), 0, false) : entry.length();
    }

    private void append(int index, RoundEncoding.Group group, Recoder recoder) throws IOException {
        Segment input = inputs.get(batch.segment(index));
        KeyEntry entry = batch.entry(index);
        int length = lengthOfCopy(entry);
        if (entry.tombstone()) {
            putsToTombstones += length < entry.length() ? 1 : 0;
            tombstonesCopied += length < entry.length() ? 0 : 1;
            outputFor(length, group.hasSamples(input)).appendTombstone(index);
        } else {
            RecordCursor put = reader.read(input, entry);
            Recoder.Value recoded;
            try {
                recoded = recoder.recode(put);
            } catch (CorruptionException e) {
                throw reader.damaged(input, e, entry);
            }
            outputFor(recoded == null ? length : recoded.recordLength(put), group.hasSamples(input))
                    .append(index, put, reader.checksum(), recoded);
            recordsCopied++;
        }
        batchBytes -= length;
        progress.advance(MergeProgress.copying(length));
    }

    /** Inputs with samples share one output, however long, which becomes the dictionary's origin. */
    private MergeOutput outputFor(int length, boolean origin) throws IOException {
        if (output != null && (origin || output.hasRoom(length))) {
            return output;
        }
        finishOutput();
        long id = context.store().manifestEditor.newOutputId();
        created.add(id);
        if (origin && dictionary != null) {
            dictionary = dictionary.withOrigin(id);
        }
        output = new MergeOutput(context, progress, batch, id, outputLength, dictionary);
        return output;
    }

    private void finishOutput() throws IOException {
        try (MergeOutput current = output) {
            output = null;
            if (current != null) {
                outputs.add(current.finish(unselectedBytes + batchBytes));
            }
        }
    }

    /**
     * Repoints the keydir to {@code copies}, which are the outputs in order. Keys that were overwritten or deleted
     * meanwhile are left alone (I7).
     */
    void repoint(List<Segment> copies) throws IOException {
        IntHashSet handles = new IntHashSet();
        inputs.forEach(input -> handles.add(input.handle()));
        KeyLookups lookups = new KeyLookups(context.store(), (entries, i, key, current) -> {
            KeyEntry entry = entries.entry(i);
            // The inputs hold one live record per key and never gain another, so a location in them is the original.
            if (entry.isPut() && current != null && handles.contains(current.segment)) {
                Segment copy = Objects.requireNonNull(context.store().segments.get(entries.segment(i)));
                context.keydirUpdater()
                        .move(
                                entries.high(i),
                                entries.low(i),
                                key,
                                current,
                                copy,
                                (int) entry.offset(),
                                entry.length());
                context.store().reads.cached().moved(entries.high(i), copy, (int) entry.offset(), entry.length());
            }
            progress.advanceCommitted(MergeProgress.REPOINT);
        });
        if (batches == 1) {
            lookups.lookUp(batch);
        } else {
            for (Segment copy : copies) {
                HintVisitor visitor = entry -> lookups.add(entry, copy.handle());
                if (!copy.hint().tryRead(visitor)) {
                    // The merge is already committed, so this must not need a file descriptor.
                    SegmentVerifier.scan(new MappedFile(copy.name(), copy.mapping()), copy.listed(), visitor::entry);
                }
            }
            lookups.flush();
        }
        for (int i = 0; i < copies.size(); i++) {
            outputs.get(i).tally().addTo(copies.get(i));
        }
        context.keydirUpdater().repointed(recordsCopied + tombstonesCopied + putsToTombstones);
        progress.finish();
    }

    /** The MANIFEST entries of the outputs. */
    List<ListedSegment> outputs() {
        return outputs.stream().map(MergeOutput.Finished::listed).toList();
    }

    /**
     * Whether a record was dropped, or the outputs are smaller than the inputs. {@link MergeInputs} can only estimate
     * which tombstones are droppable.
     */
    boolean reclaims() {
        long stored = 0;
        long uncompressed = 0;
        for (Segment input : inputs) {
            stored += input.length();
            uncompressed += input.compression().uncompressedLength(input.length());
        }
        for (ListedSegment listed : outputs()) {
            stored -= listed.length();
            uncompressed -= listed.compression().uncompressedLength(listed.length());
        }
        return recordsDropped() > 0 || stored > 0 || uncompressed > 0;
    }

    private long recordsDropped() {
        return inputRecords - inputTombstones - recordsCopied - putsToTombstones;
    }

    /** Adds this round to the totals of its merge. */
    void addTo(MergeCounters totals) {
        totals.add(inputs, outputs());
        totals.recordsCopied += recordsCopied;
        totals.recordsDropped += recordsDropped();
        totals.tombstonesKept += tombstonesCopied + putsToTombstones;
        totals.tombstonesDropped += inputTombstones - tombstonesCopied;
    }

    /** The highest sequence of a delete or expired value that was dropped without a trace, or 0. */
    long newestDropped() {
        return newestDropped;
    }

    /** Whether every kept tombstone shadows something, rather than being retained for the change feed. */
    boolean tombstonesEvaluated() {
        return !retainedAny;
    }

    /** Closes an output that is still open. */
    void close() throws IOException {
        MergeOutput current = output;
        output = null;
        if (current != null) {
            current.close();
        }
    }

    /** Deletes the outputs of an abandoned round. The next open deletes any that a failure leaves. */
    void discard() throws IOException {
        close();
        for (long id : created) {
            context.store().directory.delete(HintFile.name(id)); // first, or a repair could take it for a lost segment
            context.store().directory.delete(SegmentNames.segment(id));
        }
    }
}
