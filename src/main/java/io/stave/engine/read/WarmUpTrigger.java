package io.stave.engine.read;

import io.stave.StoreClosedException;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.Mapping;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Starts a {@link WarmUpRound} when reads keep missing the page cache. A disk reads a segment in order many times as
 * fast as record by record.
 *
 * <p>Readers collect a sample of misses, and the one that completes it queues a round. That waits for the keydir, whose
 * load needs the disk more. A round is a reader like any other, so a close ends it and need not wait for it.
 *
 * <p>Thread-safe and lock-free. A race can only lose a miss.
 */
final class WarmUpTrigger {

    /** The pause after a round that found no memory or nothing to read, which is every round of a large store. */
    static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final WarmUpTarget target;
    private final ReadPath path;
    private final ReaderEpoch epoch;
    private final Counters counters;
    private final EngineSettings settings;
    private final BooleanSupplier keydirLoading;
    private final int sampleSize;
    private final Queue<Mapping> sample = new ConcurrentLinkedQueue<>();
    private final AtomicInteger sampled = new AtomicInteger();
    private volatile long notBefore = Long.MIN_VALUE;

    /** The ids of the segments that have been read. Some kernels evict idle pages, which is no reason to read again. */
    private final Set<Long> warmed = new HashSet<>();

    WarmUpTrigger(
            WarmUpTarget target,
            ReadPath path,
            ReaderEpoch epoch,
            Counters counters,
            EngineSettings settings,
            BooleanSupplier keydirLoading) {
        this.target = target;
        this.path = path;
        this.epoch = epoch;
        this.counters = counters;
        this.settings = settings;
        this.keydirLoading = keydirLoading;
        this.sampleSize = settings.warmUp().misses() * target.missesFactor;
    }

    /** Reports {@link ParallelReads}, of which as many as can overlap count as one wait. */
    <T> void missed(List<T> reads, Function<T, Mapping> source) {
        for (int i = 0; i < reads.size(); i += ParallelReads.MAX_HELPERS) {
            missed(source.apply(reads.get(i)));
        }
    }

    /** Reports a wait for the disk. */
    void missed(Mapping mapping) {
        if (!path.missedRecently.get()) {
            path.missedRecently.set(true);
        }
        if (sampled.get() < sampleSize && settings.clock().nanos() >= notBefore) {
            sample.add(mapping);
            if (sampled.incrementAndGet() == sampleSize) {
                enqueue();
            }
        }
    }

    private void enqueue() {
        boolean queued = false;
        try {
            StackGuard.ensureRoom();
            queued = settings.warmUp().queue().add(this::tryRun, settings.scheduler());
        } finally {
            if (!queued) {
                sampleAgainAfter(0);
            }
        }
    }

    private boolean tryRun() {
        boolean succeeded = false;
        try {
            path.ensureOpen();
            if (keydirLoading.getAsBoolean()) {
                return false;
            }
            List<Segment> missed = mostMissedFirst();
            succeeded = !missed.isEmpty()
                    && new WarmUpRound(target, path, epoch, settings, counters.warmUpBytes).read(missed, warmed);
        } catch (StoreClosedException | OutOfMemoryError e) {
            // Nothing depends on a warm-up.
        }
        if (succeeded && target == WarmUpTarget.RECORDS) {
            path.cold.reset();
            path.cached().warmedUp();
        }
        sampleAgainAfter(succeeded ? 0 : RETRY_NANOS);
        return true;
    }

    private void sampleAgainAfter(long nanos) {
        notBefore = settings.clock().nanos() + nanos;
        sample.clear();
        sampled.set(0);
    }

    /** Returns the sampled segments that have not been read yet, by misses per byte. */
    private List<Segment> mostMissedFirst() {
        IdentityHashMap<Mapping, Integer> misses = new IdentityHashMap<>();
        sample.forEach(mapping -> misses.merge(mapping, 1, Integer::sum));
        List<Segment> segments = path.segments();
        warmed.retainAll(segments.stream().map(Segment::id).collect(Collectors.toSet()));
        List<Map.Entry<Segment, Long>> bytesPerMiss = new ArrayList<>();
        for (Segment segment : segments) {
            Integer count = misses.get(target.mapping(segment));
            if (count != null && !warmed.contains(segment.id())) {
                bytesPerMiss.add(Map.entry(segment, target.length(segment) / count));
            }
        }
        return bytesPerMiss.stream()
                .sorted(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .toList();
    }
}
