package io.stave.engine.merge;

import io.stave.engine.common.Parallel;
import io.stave.engine.disk.MergeSpace;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ForceFailedException;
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

/**
 * One round: copies what must survive of some sealed segments into new ones. That is live records, and tombstones that
 * may still hide something; an expired put may leave a tombstone too. The outputs are forced and have hints, but no
 * MANIFEST lists them yet, and {@link #discard} deletes them.
 *
 * <p>{@linkplain MergeWorker Workers} do the copying: one as a rule, several on threads of their own while writers are
 * being slowed down.
 */
final class MergeJob {

    /** The name of the threads beside {@code stave-merge}. */
    private static final String THREAD = "stave-merge-helper";

    /** With several threads an output may be longer by this part, because some get more to copy than others. */
    private static final int UNEVEN = 3;

    private final MergeContext context;
    private final List<Segment> inputs;
    private final List<Segment> live;
    private final int threads;

    /**
     * The most bytes of an output: at least the length of the longest input, which a long batch may have stretched.
     * Splitting that would only cost another header.
     */
    private final long outputLength;

    /**
     * The inputs whose tombstones the rule considers. At first those that are known to have any: what a hint does not
     * list is found only by copying.
     */
    private final Set<Segment> shown = ConcurrentHashMap.newKeySet();

    private TombstoneRule tombstones;
    private List<MergeWorker> workers = List.of();

    /** Whether a worker has failed, so that the others stop. */
    private volatile boolean broken;

    /**
     * Creates a round.
     *
     * @param live the segments of the store
     * @param segmentLength the usual length of a new segment, in bytes
     * @param threads the most threads to work on it
     */
    MergeJob(MergeContext context, List<Segment> inputs, List<Segment> live, long segmentLength, int threads) {
        this.context = context;
        this.inputs = inputs;
        this.live = live;
        this.threads = Math.min(threads, inputs.size());
        long longest = inputs.stream().mapToLong(Segment::length).reduce(segmentLength, Math::max);
        this.outputLength = this.threads == 1 ? longest : longest + longest / UNEVEN;
        this.tombstones = newRule();
        inputs.stream().filter(MergeJob::mayHoldShadows).forEach(shown::add);
    }

    private TombstoneRule newRule() {
        Set<Long> ids = inputs.stream().map(Segment::id).collect(Collectors.toSet());
        return new TombstoneRule(context.store().directory(), live, ids);
    }

    private static boolean mayHoldShadows(Segment input) {
        return input.tombstoneBytes() > 0 || input.holdsExpiries();
    }

    /** How the MANIFEST is to list the outputs. */
    List<ListedSegment> outputs() {
        return made().stream().map(MergeOutput.Made::listed).toList();
    }

    private List<MergeOutput.Made> made() {
        return workers.stream().flatMap(worker -> worker.outputs().stream()).toList();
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

    /** The largest sequence of a delete or an expired value that nothing stands for any more; 0 if there is none. */
    long newestDropped() {
        return workers.stream().mapToLong(worker -> worker.newestDropped).max().orElse(0);
    }

    private long sum(ToLongFunction<MergeWorker> figure) {
        return workers.stream().mapToLong(figure).sum();
    }

    /**
     * Copies. If that fails the outputs are of no use: tombstones may have been dropped because all inputs were to go.
     *
     * @throws UnmergeableSegmentException if an input must be left out
     */
    void copy() throws IOException {
        int before;
        do {
            startOver();
            before = shown.size();
            // The tombstones are judged together, before anything is copied.
            workers.get(0).show(inputs.stream().filter(shown::contains).toList());
            tombstones.judge();
            onThreads(MergeWorker::copy);
            // Starts over if an input turned out to have tombstones: its hint does not list replaced ones.
        } while (shown.size() > before);
        onThreads(MergeWorker::finish);
    }

    private void onThreads(Parallel.Task<MergeWorker> task) throws IOException {
        try {
            Parallel.forEach(THREAD, workers, threads, worker -> run(worker, task));
        } catch (IOException | RuntimeException | Error e) {
            // The failures of the other threads reach no caller.
            for (Throwable other : e.getSuppressed()) {
                context.store().health().notReported(other);
            }
            throw e;
        }
    }

    private void run(MergeWorker worker, Parallel.Task<MergeWorker> task) throws IOException {
        boolean done = false;
        try {
            task.run(worker);
            done = true;
        } catch (ForceFailedException e) {
            context.store().health().fail(e); // whatever another thread has met first (I8)
            throw e;
        } catch (CancellationException e) {
            if (!broken) {
                throw e;
            }
            // The round ends with the failure of the other thread.
        } finally {
            if (!done) {
                broken = true;
            }
        }
    }

    /** Discards what was copied, if anything, and distributes the inputs to new workers. */
    private void startOver() throws IOException {
        if (!workers.isEmpty()) {
            close(); // first, for it may wait for the disk
            context.store().space().round().abandon(this::discard);
            context.store().space().round().begin(inputs);
            tombstones = newRule();
        }
        workers = shares().stream()
                .map(share -> new MergeWorker(context, share.inputs, outputLength, shown, tombstones, () -> broken))
                .toList();
    }

    /**
     * Distributes the inputs so that each thread has about as much to copy: the largest first, always to the thread
     * that has least.
     */
    private List<Share> shares() {
        List<Share> shares = Stream.generate(Share::new).limit(threads).toList();
        inputs.stream()
                .sorted(Comparator.comparingLong(MergeSpace::mostToCopy).reversed())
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
            bytes += MergeSpace.mostToCopy(input);
        }
    }

    /**
     * Whether all tombstones that were kept have been judged, so that judging them again soon would be in vain. Some
     * may not have been: those written in place of puts that expired, or were swept or deleted, after the rule had
     * judged.
     */
    boolean tombstonesJudged() {
        return tombstones.complete() && tombstonesKept() <= tombstones.kept();
    }

    /** Points the keydir at the copies, which are the outputs in their order. */
    void repoint(List<Segment> copies) throws IOException {
        List<MergeOutput.Made> made = made();
        Set<Integer> handles = inputs.stream().map(Segment::handle).collect(Collectors.toSet());
        Parallel.forEach(THREAD, IntStream.range(0, copies.size()).boxed().toList(), threads, i -> new LocationUpdater(
                        context, handles)
                .to(copies.get(i), made.get(i)));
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

    /** Deletes the outputs of a round that will not be committed, as far as possible. */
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
