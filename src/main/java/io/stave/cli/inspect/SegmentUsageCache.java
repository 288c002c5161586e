package io.stave.cli.inspect;

import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.cli.inspect.HintFindings.SegmentUsage;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.manifest.ListedSegment;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The live and dead bytes of each segment. They come from the keydir, so each store is opened once, read-only. */
final class SegmentUsageCache {

    private final ProgressReporter progress;
    private final boolean single;
    private final Map<Path, Map<Long, SegmentUsage>> byStore = new HashMap<>();

    /** {@code single} promises that only one segment will be asked for, which saves reading the hints of the others. */
    SegmentUsageCache(ProgressReporter progress, boolean single) {
        this.single = single;
        this.progress = progress;
    }

    /** Returns null for a standalone file, or if the store cannot be opened. */
    @Nullable
    SegmentUsage of(SegmentFiles files) {
        ListedSegment listed = files.listed();
        return listed == null
                ? null
                : byStore.computeIfAbsent(files.directory().path(), path -> read(path, listed.id()))
                        .get(listed.id());
    }

    private Map<Long, SegmentUsage> read(Path path, long first) {
        progress.begin("opening " + path);
        Options options = Options.defaults().recoveryProgress((phase, done, total) -> progress.at(done, total));
        try (ReadOnlyStave store = Stave.openReadOnly(path, options)) {
            Map<Long, SegmentUsage> shares = new HashMap<>();
            Stats visible = ((ReadOnlyEngine) store).visibleStats(id -> !single || id == first);
            for (SegmentStats stats : visible.segments()) {
                shares.put(stats.id(), new SegmentUsage(stats.liveBytes(), stats.deadBytes(), stats.tombstoneBytes()));
            }
            return shares;
        } catch (StaveException e) {
            return new HashMap<>();
        }
    }
}
