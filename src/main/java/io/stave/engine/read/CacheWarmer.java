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
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/**
 * Starts a {@link WarmUp} when reads keep missing the page cache. A disk reads a segment in order many times as fast as
 * record by record.
 *
 * <p>Readers collect a sample of misses, and the one that completes it starts a round on another thread. If that is not
 * possible yet, the next sample tries again, so there is no timer and no queue. A round is a reader like any other, so
 * a close ends it and need not wait for it.
 *
 * <p>Thread-safe and lock-free. A race can only lose a miss.
 */
final class CacheWarmer {

    /** The pause after a round that found no memory or nothing to read, which is every round of a large store. */
    static final long RETRY_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final ReadPath path;
    private final ReaderEpoch epoch;
    private final Counters counters;
    private final EngineSettings settings;
    private final BooleanSupplier keydirLoaded;
    private final int sampleSize;
    private final Queue<Mapping> sample = new ConcurrentLinkedQueue<>();
    private final AtomicInteger sampled = new AtomicInteger();
    private final AtomicBoolean missedRecently = new AtomicBoolean();
    private volatile long notBefore = Long.MIN_VALUE;

    /** The ids of the segments that have been read. Some kernels evict idle pages, which is no reason to read again. */
    private final Set<Long> warmed = new HashSet<>();

    CacheWarmer(
            ReadPath path,
            ReaderEpoch epoch,
            Counters counters,
            EngineSettings settings,
            BooleanSupplier keydirLoaded) {
        this.path = path;
        this.epoch = epoch;
        this.counters = counters;
        this.settings = settings;
        this.keydirLoaded = keydirLoaded;
        this.sampleSize = settings.warmUp().misses();
    }

    /** Reports a wait for the disk. Reads that overlap count once. */
    void missed(Mapping mapping) {
        if (!missedRecently.get()) {
            missedRecently.set(true);
        }
        if (sampled.get() < sampleSize && settings.clock().nanos() >= notBefore) {
            sample.add(mapping);
            if (sampled.incrementAndGet() == sampleSize) {
                tryStart();
            }
        }
    }

    private void tryStart() {
        boolean hasTurn = false;
        boolean started = false;
        try {
            StackGuard.ensureRoom();
            hasTurn = keydirLoaded.getAsBoolean() && settings.warmUp().turn().tryAcquire();
            started = hasTurn && settings.scheduler().tryRun("stave-warm", this::run);
        } finally {
            if (!started) {
                reset(hasTurn);
            }
        }
    }

    private void run() {
        boolean succeeded = false;
        try {
            List<Segment> missed = mostMissedFirst();
            succeeded = !missed.isEmpty()
                    && new WarmUp(path, epoch, settings, counters.warmUpBytes, missedRecently).read(missed, warmed);
        } catch (StoreClosedException | OutOfMemoryError e) {
            // Nothing depends on a warm-up.
        } finally {
            notBefore = settings.clock().nanos() + (succeeded ? 0 : RETRY_NANOS);
            reset(true);
        }
    }

    private void reset(boolean hasTurn) {
        sample.clear();
        sampled.set(0);
        if (hasTurn) {
            settings.warmUp().turn().release();
        }
    }

    /** Returns the sampled segments that have not been read yet, by misses per byte. */
    private List<Segment> mostMissedFirst() {
        IdentityHashMap<Mapping, Integer> misses = new IdentityHashMap<>();
        sample.forEach(mapping -> misses.merge(mapping, 1, Integer::sum));
        List<Segment> segments = path.segments();
        warmed.retainAll(segments.stream().map(Segment::id).collect(Collectors.toSet()));
        List<Map.Entry<Segment, Long>> bytesPerMiss = new ArrayList<>();
        for (Segment segment : segments) {
            Integer count = misses.get(segment.mapping());
            if (count != null && !warmed.contains(segment.id())) {
                bytesPerMiss.add(Map.entry(segment, segment.length() / count));
            }
        }
        return bytesPerMiss.stream()
                .sorted(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .toList();
    }
}
