package io.stave.engine;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Durability;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;

/** Base fixture for the regression tests of bugs known from other Bitcask implementations. */
abstract class HistoricBugs {

    static final Options OPTIONS = Options.defaults().segmentLength(4096);
    static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);

    SimulatedDirectory directory = new SimulatedDirectory();
    Stave store = Engine.open(directory, OPTIONS, INLINE);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    void reopen() {
        store.close();
        assertEquals(List.of(), directory.leaks());
        powerCut();
    }

    /** Crashes, keeping only synced data, and reopens. */
    void powerCut() {
        directory = directory.crash(CrashState.syncedOnly());
        store = Engine.open(directory, OPTIONS, INLINE);
    }

    /** Fills the rest of the active segment with one record, so that the next write rolls. */
    void fill(String key) {
        store.put(key(key), new byte[4000]);
    }

    static byte[] key(String key) {
        return key.getBytes();
    }

    Map<Long, Long> liveBytes() {
        return store.stats().segments().stream()
                .collect(Collectors.toMap(SegmentStats::id, SegmentStats::liveBytes, (a, b) -> a, TreeMap::new));
    }
}
