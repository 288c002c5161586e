package io.stave.engine.recovery;

import io.stave.engine.common.BackgroundLoad;
import io.stave.engine.common.Parallel;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.keydir.CompactFiller;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.SavedTable;
import io.stave.engine.keydir.StripeFiller;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Loads the stripes of a compact keydir from the keydir image and the sealed segments. A stripe with a saved table
 * replays only the records that the table lacks, and can serve requests from then on; {@link #finish} copies the table
 * into memory. If the table turns out to be damaged, the remaining records are replayed too.
 *
 * <p>One thread calls it at a time.
 */
final class StripeLoader {

    private final CompactFiller filler;
    private final KeydirImage image;
    private final List<ListedSegment> sealed;
    private final SegmentLoader segments;
    private final RecordLoader records;
    private final BackgroundLoad background;
    private final KeydirLoad.Settings settings;

    /** By stripe, the number of records in all stripes that are newer than its saved table. */
    private final long[] lags = new long[CompactKeydir.stripes()];

    StripeLoader(
            CompactFiller filler,
            KeydirImage image,
            List<ListedSegment> sealed,
            SegmentLoader segments,
            RecordLoader records,
            BackgroundLoad background,
            KeydirLoad.Settings settings) {
        this.filler = filler;
        this.image = image;
        this.sealed = sealed;
        this.segments = segments;
        this.records = records;
        this.background = background;
        this.settings = settings;
    }

    /** Makes every stripe ready for requests. The records of {@code log} must have been offered already. */
    void replay(List<ListedSegment> log) throws IOException {
        List<Integer> all = unfinished();
        long savedKeys = 0;
        for (int stripe : all) {
            SavedTable table = image.table(stripe);
            if (table != null) {
                filler.stripe(stripe).backWith(table, () -> awaitFinished(stripe));
                savedKeys += table.shape().keys();
            }
            for (ListedSegment segment : sealed) {
                long newer = newerSequences(stripe, segment);
                lags[stripe] += newer == 0 ? 0 : Math.min(newer, segments.entries(segment));
            }
        }
        long[] entries = new long[lags.length];
        for (int stripe : all) {
            entries[stripe] = lags[stripe] / lags.length + filler.stripe(stripe).keys();
            for (ListedSegment segment : log) {
                lags[stripe] += newerSequences(stripe, segment);
            }
        }
        runPasses(new PassPlanner(all, entries, savedKeys / lags.length), false);
    }

    private long newerSequences(int stripe, ListedSegment segment) {
        return Math.max(0, segment.maxSequence() - Math.max(replayAfter(stripe, segment), segment.minSequence() - 1));
    }

    private long replayAfter(int stripe, ListedSegment segment) {
        SavedTable table = image.table(stripe);
        return table == null ? -1 : table.replayAfter((int) segment.id());
    }

    /** {@code rebuild}: whether to load the records that the saved tables cover, instead of those that they lack. */
    private void runPasses(PassPlanner planner, boolean rebuild) throws IOException {
        while (planner.hasNext()) {
            List<Integer> pass = planner.next();
            for (int stripe : pass) {
                filler.stripe(stripe).expect(planner.expectedKeys(stripe));
            }
            segments.load(sealed, segment -> select(pass, segment, rebuild), pass.size());

            StripeFiller sample = filler.stripe(pass.get(0));
            int keysLoaded = sample.keys();
            List<Integer> saved = new ArrayList<>();
            for (int stripe : pass) {
                if (image.isUsable(stripe)) {
                    saved.add(stripe);
                } else {
                    filler.stripe(stripe).finish();
                    finished(stripe);
                }
            }
            if (planner.hasNext()) {
                finish(saved);
                planner.observe(keysLoaded, sample.keys());
            }
        }
    }

    private RecordSelection select(List<Integer> stripes, ListedSegment segment, boolean rebuild) {
        RecordSelection selection = new RecordSelection();
        for (int stripe : stripes) {
            long boundary = replayAfter(stripe, segment);
            selection.add(stripe, rebuild ? -1 : boundary, rebuild ? boundary : segment.maxSequence());
        }
        return selection;
    }

    /** The stripes that are not fully in memory. */
    List<Integer> unfinished() {
        List<Integer> stripes = new ArrayList<>();
        for (int stripe = 0; stripe < lags.length; stripe++) {
            if (!filler.stripe(stripe).isFinished()) {
                stripes.add(stripe);
            }
        }
        return stripes;
    }

    /** Copies the saved tables of these stripes into memory, and rebuilds those that are damaged. */
    void finish(List<Integer> stripes) throws IOException {
        int step = 8 * settings.threads();
        for (int from = 0; from < stripes.size(); from += step) {
            // Half of the processors are left to the application, unless it is waiting.
            int threads = background.isUrgent() ? settings.threads() : Math.max(1, settings.threads() / 2);
            Parallel.forEach(
                    SegmentLoader.THREAD,
                    stripes.subList(from, Math.min(stripes.size(), from + step)),
                    threads,
                    this::restore);
        }

        List<Integer> damaged =
                stripes.stream().filter(stripe -> !image.isUsable(stripe)).toList();
        if (!damaged.isEmpty()) {
            long[] entries = new long[lags.length];
            Arrays.fill(entries, sealed.stream().mapToLong(segments::entries).sum() / lags.length);
            int savedKeys =
                    Objects.requireNonNull(image.table(damaged.get(0))).shape().keys();
            runPasses(new PassPlanner(damaged, entries, savedKeys), true);
        }
    }

    private void restore(int stripe) {
        background.checkCancelled();
        try {
            filler.stripe(stripe).restore(records::addLiveBytes);
            finished(stripe);
        } catch (IOException e) {
            image.reject(stripe, String.valueOf(e.getMessage()));
        }
    }

    private void finished(int stripe) {
        if (image.table(stripe) != null) {
            background.progressed();
            settings.retire().accept(() -> image.release(stripe));
        }
    }

    /** Called on any thread by a lookup that met a damaged table, possibly under the write queue's lock. */
    private void awaitFinished(int stripe) {
        background.hurry();
        background.awaitUntil(filler.stripe(stripe)::isFinished);
    }

    long lag(int stripe) {
        return lags[stripe];
    }
}
