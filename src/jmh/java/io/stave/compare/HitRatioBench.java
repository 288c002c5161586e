package io.stave.compare;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.stave.compare.work.Directories;
import io.stave.compare.work.Popularity;
import io.stave.engine.cache.RecordCache;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.LongPredicate;
import java.util.random.RandomGenerator;

/**
 * {@code ./bench hit-ratio}: replays the same traces into the record cache and into Caffeine (W-TinyLFU). Both get the
 * same bytes, but Caffeine is charged only for the records, not for its own structures. The first quarter of a trace is
 * not counted.
 */
final class HitRatioBench {
    private static final long BYTES = 32L << 20;
    private static final int RECORD_BYTES = 1036;

    /** The cache holds about 9% of them, as at the design point. */
    private static final long KEYS = 360_000;

    private static final int READS = 4_000_000;

    private interface Draw {
        long key(RandomGenerator random, int time);
    }

    private record Trace(String title, Draw draw) {}

    private static final List<Trace> TRACES = List.of(
            new Trace("nine reads in ten go to 5% of the keys", (random, time) -> ninety(random)),
            new Trace("Zipfian", (random, time) -> Popularity.ZIPFIAN.next(random, KEYS)),
            new Trace(
                    "the first, alternating with full scans",
                    (random, time) -> time / KEYS % 2 == 0 ? ninety(random) : time % KEYS),
            new Trace(
                    "the first, alternating with as many uniform reads",
                    (random, time) -> time / KEYS % 2 == 0 ? ninety(random) : random.nextLong(KEYS)),
            new Trace("the first, with a new hot set as often", (random, time) -> ninety(random) + time / KEYS),
            new Trace(
                    "new keys are read most",
                    (random, time) -> KEYS + time / 10 - (long) (random.nextExponential() * KEYS / 20)));

    private HitRatioBench() {}

    private static long ninety(RandomGenerator random) {
        return Popularity.NINETY.next(random, KEYS);
    }

    /** Prints a Markdown table. */
    public static void main(String[] args) throws IOException {
        Path path = Files.createTempDirectory("stave-hit-ratio");
        try (RealDirectory directory = RealDirectory.open(path)) {
            System.out.printf("| Trace | Stave | Caffeine |%n|---|--:|--:|%n");
            for (Trace trace : TRACES) {
                System.out.printf(
                        Locale.ROOT,
                        "| %s | %.1f%% | %.1f%% |%n",
                        trace.title,
                        stave(trace, directory),
                        caffeine(trace));
            }
        } finally {
            Directories.delete(path);
        }
    }

    private static double stave(Trace trace, RealDirectory directory) {
        RecordCache.Host host = new RecordCache.Host() {
            @Override
            public Mapping allocate(long bytes) {
                return directory.allocate(bytes);
            }

            @Override
            public void outOfMemory(long bytes, Throwable cause) {
                throw new IllegalStateException("the cache got only " + bytes + " bytes", cause);
            }
        };
        byte[] record = new byte[RECORD_BYTES];
        RecordCache cache = RecordCache.acquire(null, BYTES);
        try {
            return hitPercent(trace, key -> {
                long hash = new SplittableRandom(key).nextLong();
                boolean hit = cache.get(hash, key, record, RECORD_BYTES);
                if (!hit) {
                    cache.add(hash, key, record, host);
                }
                return hit;
            });
        } finally {
            cache.release();
        }
    }

    private static double caffeine(Trace trace) {
        Cache<Long, Boolean> cache = Caffeine.newBuilder()
                .executor(Runnable::run)
                .maximumSize(BYTES / RECORD_BYTES)
                .build();
        return hitPercent(trace, key -> {
            boolean hit = cache.getIfPresent(key) != null;
            if (!hit) {
                cache.put(key, true);
            }
            return hit;
        });
    }

    private static double hitPercent(Trace trace, LongPredicate read) {
        SplittableRandom random = new SplittableRandom(1);
        int uncounted = READS / 4;
        long hits = 0;
        for (int time = 0; time < READS; time++) {
            boolean hit = read.test(trace.draw.key(random, time));
            hits += hit && time >= uncounted ? 1 : 0;
        }
        return 100.0 * hits / (READS - uncounted);
    }
}
