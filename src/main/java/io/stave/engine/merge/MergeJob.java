package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.engine.common.Parallel;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One merge round: copies the surviving records of some sealed segments into new ones. Survivors are live records and
 * tombstones that may still shadow something; an expired put may also become a tombstone. The outputs are fsynced and
 * have hints, but are not in the MANIFEST yet, and {@link #discard} deletes them.
 *
 * <p>A single {@link MergeWorker} normally does the copying. Several run in parallel while writers are throttled.
 */
final class MergeJob {

    /** The name of the helper threads. */
    private static final String THREAD = "stave-merge-helper";

    /** With several threads an output may be 1/N longer, because the work is not split evenly. */
    private static final int IMBALANCE_DIVISOR = 3;

    private final MergeContext context;
    private final List<Segment> inputs;
    private final List<Segment> live;
    private final int threads;

    /**
     * The maximum length of an output. It is at least that of the longest input, which a large batch may have extended;
     * splitting that would only cost another header.
     */
    private final long outputLength;

    /**
     * The inputs whose tombstones the rule considers. Initially those known to have any: tombstones that a hint omits
     * are discovered only while copying.
     */
    private final Set<Segment> shown = ConcurrentHashMap.newKeySet();

    private TombstoneRule tombstones;
    private List<MergeWorker> workers = List.of();

    /** Set when a worker fails, to stop the others. */
    private volatile boolean broken;

    /**
     * Creates a round.
     *
     * @param live all segments of the store
     * @param segmentLength the target length of a new segment, in bytes
     * @param threads the maximum number of threads
     */
    MergeJob(MergeContext context, List<Segment> inputs, List<Segment> live, long segmentLength, int threads) {
        this.context = context;
        this.inputs = inputs;
        this.live = live;
        this.threads = Math.min(threads, inputs.size());
        long longest = inputs.stream().mapToLong(Segment::length).reduce(segmentLength, Math::max);
        this.outputLength = this.threads == 1 ? longest : longest + longest / IMBALANCE_DIVISOR;
        this.tombstones = newRule();
        inputs.stream().filter(MergeJob::mayHoldShadows).forEach(shown::add);
    }

    private TombstoneRule newRule() {
        Set<Long> ids = inputs.stream().map(Segment::id).collect(Collectors.toSet());
        return new TombstoneRule(context.store().hash(), this::readKey, live, ids);
    }

    private byte @Nullable [] readKey(Segment input, int offset, int length) {
        try {
            KeyEntry record = context.store().reads().points().record(input, offset, length);
            return record == null ? null : record.key();
        } catch (CorruptionException | StoreIOException e) {
            return null; // the copy meets the same failure, and excludes the input
        }
    }

    private static boolean mayHoldShadows(Segment input) {
        return input.tombstoneBytes() > 0 || input.hasExpiries();
    }

    /** The MANIFEST entries of the outputs. */
    List<ListedSegment> outputs() {
        return made().stream().map(MergeOutput.Finished::listed).toList();
    }

    private List<MergeOutput.Finished> made() {
        return workers.stream().flatMap(worker -> worker.outputs().stream()).toList();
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
        for (ListedSegment output : outputs()) {
            stored -= output.length();
            uncompressed -= output.compression().uncompressedLength(output.length());
        }
        return recordsDropped() > 0 || stored > 0 || uncompressed > 0;
    }

    long recordsCopied() {
        return sum(worker -> worker.recordsCopied);
    }

    long recordsDropped() {
        return sum(worker -> worker.recordsDropped);
    }

    long tombstonesKept() {
        return sum(worker -> worker.tombstonesKept);
    }

    long tombstonesDropped() {
        return sum(worker -> worker.tombstonesDropped);
    }

    /** The highest sequence of a delete or expired value that was dropped without a trace, or 0. */
    long newestDropped() {
        return workers.stream().mapToLong(worker -> worker.newestDropped).max().orElse(0);
    }

    private long sum(ToLongFunction<MergeWorker> metric) {
        return workers.stream().mapToLong(metric).sum();
    }

    /**
     * Copies the surviving records. After a failure the outputs are unusable, because tombstones may have been dropped
     * on the assumption that all inputs would be deleted.
     *
     * @throws UnmergeableSegmentException if an input must be excluded
     */
    void copy() throws IOException {
        int before;
        do {
            startOver();
            before = shown.size();
            // Evaluate all tombstones together before copying anything.
            workers.get(0)
                    .collectTombstones(inputs.stream().filter(shown::contains).toList());
            tombstones.evaluate();
            onThreads(worker -> {
                worker.copy();
                worker.writeHints();
            });
            // Start over if another input turned out to have tombstones: hints omit superseded ones.
        } while (shown.size() > before);
    }

    private void onThreads(Parallel.Task<MergeWorker> task) throws IOException {
        Parallel.forEach(THREAD, workers, threads, worker -> run(worker, task));
    }

    private void run(MergeWorker worker, Parallel.Task<MergeWorker> task) throws IOException {
        boolean done = false;
        try {
            task.run(worker);
            done = true;
        } catch (ForceFailedException e) {
            context.store().errorHandler().fail(e); // even if another thread failed first (I8)
            throw e;
        } catch (CancellationException e) {
            if (!broken) {
                throw e;
            }
            // The round fails with the other thread's exception.
        } finally {
            if (!done) {
                broken = true;
            }
        }
    }

    /** Discards any output so far and distributes the inputs to new workers. */
    private void startOver() throws IOException {
        if (!workers.isEmpty()) {
            close(); // first, because it may block on the disk
            context.store().space().round().abandon(this::discard);
            context.store().space().round().begin(inputs);
            context.budget().reset();
            tombstones = newRule();
        }
        workers = shares().stream()
                .map(share -> new MergeWorker(context, share.inputs, outputLength, shown, tombstones, () -> broken))
                .toList();
    }

    /** Balances the inputs across threads: largest first, each to the least loaded thread. */
    private List<Share> shares() {
        List<Share> shares = Stream.generate(Share::new).limit(threads).toList();
        inputs.stream()
                .sorted(Comparator.comparingLong(MergeSpace::maxBytesToCopy).reversed())
                .forEach(input -> Collections.min(shares, Comparator.comparingLong(share -> share.bytes))
                        .add(input));
        return shares;
    }

    /** The inputs of one thread. */
    private static final class Share {
        private final List<Segment> inputs = new ArrayList<>();
        private long bytes;

        void add(Segment input) {
            inputs.add(input);
            bytes += MergeSpace.maxBytesToCopy(input);
        }
    }

    /**
     * Whether every kept tombstone was evaluated, so that re-evaluating soon would be pointless. The exceptions are
     * tombstones written for puts that expired, or were swept or deleted, after the rule ran.
     */
    boolean tombstonesEvaluated() {
        return tombstones.complete() && tombstonesKept() <= tombstones.kept();
    }

    /** Repoints the keydir to {@code copies}, which are the outputs in order. */
    void repoint(List<Segment> copies) throws IOException {
        List<MergeOutput.Finished> made = made();
        Set<Integer> handles = inputs.stream().map(Segment::handle).collect(Collectors.toSet());
        Parallel.forEach(THREAD, IntStream.range(0, copies.size()).boxed().toList(), threads, i -> new LocationUpdater(
                        context, handles)
                .repoint(copies.get(i), made.get(i)));
        made.forEach(output -> context.keydirUpdater().repointed(output.records()));
    }

    /** Closes outputs that are still open. */
    void close() throws IOException {
        IOException failure = null;
        for (MergeWorker worker : workers) {
            try {
                worker.close();
            } catch (IOException e) {
                failure = e;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** Deletes the outputs of an abandoned round, on a best-effort basis. */
    void discard() throws IOException {
        close();
        IOException failure = null;
        for (MergeWorker worker : workers) {
            for (long id : worker.created()) {
                try {
                    context.store().directory().delete(SegmentNames.segment(id));
                    context.store().directory().delete(HintFile.name(id));
                } catch (IOException e) {
                    failure = e;
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
    }
}
