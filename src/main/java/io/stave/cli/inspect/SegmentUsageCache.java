package io.stave.cli.inspect;

import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.cli.inspect.HintFindings.SegmentUsage;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.engine.format.manifest.ListedSegment;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The live and dead bytes of each segment. They come from the keydir, so each store is opened once, read-only. */
final class SegmentUsageCache {

    private final ProgressReporter progress;
    private final Map<Path, Map<Long, SegmentUsage>> byStore = new HashMap<>();

    SegmentUsageCache(ProgressReporter progress) {
        this.progress = progress;
    }

    /** Returns null for a standalone file, or if the store cannot be opened. */
    @Nullable
    SegmentUsage of(SegmentFiles files) {
        ListedSegment listed = files.listed();
        return listed == null
                ? null
                : byStore.computeIfAbsent(files.directory().path(), this::read).get(listed.id());
    }

    private Map<Long, SegmentUsage> read(Path path) {
        progress.begin("opening " + path);
        Options options = Options.defaults().recoveryProgress((phase, done, total) -> progress.at(done, total));
        try (ReadOnlyStave store = Stave.openReadOnly(path, options)) {
            Map<Long, SegmentUsage> shares = new HashMap<>();
            for (SegmentStats stats : store.stats().segments()) {
                shares.put(stats.id(), new SegmentUsage(stats.liveBytes(), stats.deadBytes(), stats.tombstoneBytes()));
            }
            return shares;
        } catch (StaveException e) {
            return Map.of();
        }
    }
}
