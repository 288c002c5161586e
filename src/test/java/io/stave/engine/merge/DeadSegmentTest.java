package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A merge deletes a segment without reading it, but only if nothing in it has to survive. */
@ExtendWith(QuietLog.class)
class DeadSegmentTest {

    private static final byte[] KEY = {1};
    private static final byte[] WHOLE_SEGMENT = new byte[3980];
    private static final WriteOptions BRIEF = WriteOptions.defaults().timeToLive(Duration.ofMillis(10));

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final TestClock clock = new TestClock(1000);
    private final Options options = Options.defaults()
            .segmentLength(4096)
            .mergePolicy(MergePolicy.manual())
            .clock(clock);

    /** Returns the id of a sealed segment whose only record has expired. */
    private List<Long> expiredSegment(Stave store) {
        store.put(KEY, WHOLE_SEGMENT, BRIEF);
        List<SegmentStats> segments = store.stats().segments();
        store.put(new byte[] {2}, WHOLE_SEGMENT);
        clock.advance(10);
        return store.planMerge(List.of(segments.get(segments.size() - 1).id())).segmentIds();
    }

    @Test
    void neitherTheSegmentNorItsHintIsNeeded() throws IOException {
        try (Stave store = Engine.open(disk, options, INLINE)) {
            List<Long> dead = expiredSegment(store);
            disk.delete(HintFile.name(dead.get(0)));
            disk.flip(SegmentNames.segment(dead.get(0)), 200);

            MergeReport report = store.merge(dead);

            assertEquals(dead, report.inputs());
            assertEquals(1, report.recordsDropped());
            assertEquals(1, store.changes(new byte[0]).since());
        }
    }

    @Test
    void olderValueStaysHidden() {
        try (Stave store = Engine.open(disk, options, INLINE)) {
            store.put(KEY, WHOLE_SEGMENT);
            store.merge(expiredSegment(store));
        }
        try (Stave store = Engine.open(disk.afterCrash(CrashState.syncedOnly()), options, INLINE)) {
            assertNull(store.get(KEY));
        }
    }

    @Test
    void followersKeepTheirDeletes() {
        try (Stave store = Engine.open(disk, options.keepChanges(Duration.ofDays(1)), INLINE)) {
            assertEquals(1, store.merge(expiredSegment(store)).tombstonesKept());
            assertEquals(0, store.changes(new byte[0]).since());
        }
    }
}
