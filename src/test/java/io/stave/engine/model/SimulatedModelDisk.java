package io.stave.engine.model;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Compression;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.TestClock;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * An in-memory model disk that can lose power at any operation and leave any state that a real disk may. Background
 * work runs inline, or else the sealer is delayed and seals only when a merge or close requires it.
 */
public final class SimulatedModelDisk implements ModelDisk {

    private final Options options;
    private final boolean sealsLate;
    private int opens;
    private SimulatedDirectory directory = new SimulatedDirectory();
    private SimulatedProcess process = new SimulatedProcess(directory);

    SimulatedModelDisk(Options options, boolean sealsLate) {
        this.options = options;
        this.sealsLate = sealsLate;
    }

    @Override
    public Options options() {
        return options;
    }

    @Override
    public Stave open() {
        process = new SimulatedProcess(directory);
        process.holdSealing(sealsLate);
        // A compressed store is decompressed now and then, so that it also holds both kinds of segment.
        boolean decompress = options.compression() != null && ++opens % 3 == 0;
        return Engine.open(process, decompress ? options.compression(Compression.NONE) : options, !sealsLate);
    }

    @Override
    public boolean inBackground() {
        return sealsLate;
    }

    @Override
    public void holdSealing(boolean hold) {
        process.holdSealing(hold && sealsLate);
    }

    @Override
    public void kill(Stave store) throws IOException {
        process.kill();
        abandon(store);
    }

    @Override
    public boolean keepsAppendedData() {
        return false;
    }

    @Override
    public boolean crashAfter(int operations) {
        directory.dieAt(directory.operations() + operations);
        return true;
    }

    @Override
    public boolean failNextWrite(int bytes) {
        directory.failAt(1, Fault.shortWrite(bytes));
        return true;
    }

    @Override
    public void clearWriteFault() {
        directory.heal();
    }

    @Override
    public void crash(Stave store, long seed) {
        SimulatedDirectory after = directory.crash(CrashState.random(seed));
        process.holdSealing(false);
        abandon(store);
        directory = after;
    }

    /** Closing a store whose disk is dead fails, but must still release all resources. */
    private void abandon(Stave store) {
        try {
            store.close();
        } catch (StaveException e) {
            // The disk is dead.
        }
        assertEquals(List.of(), directory.leaks(), "resources leaked by the closed store");
    }

    @Override
    public void closed(long seed) {
        assertEquals(List.of(), directory.leaks(), "resources leaked by the closed store");
        directory = directory.crash(CrashState.random(seed));
    }

    @Override
    public void compareRecoveries(long now) throws IOException {
        ImageChecks.assertImageMatchesHints(directory, options.clock(new TestClock(now)));
        List<String> hints =
                directory.list().stream().filter(name -> name.endsWith(".hint")).toList();
        try (Stave hinted = Engine.open(withoutImageAnd(List.of()), options, true);
                Stave scanned = Engine.open(withoutImageAnd(hints), options, true)) {
            Map<Integer, ModelValue> expected = StoreModel.contents(scanned);
            assertEquals(expected, StoreModel.contents(hinted));
            assertEquals(liveBytes(scanned), liveBytes(hinted));
            assertEquals(0, scanned.recoveryReport().segmentsFromHints());
        }
    }

    private SimulatedDirectory withoutImageAnd(List<String> names) throws IOException {
        SimulatedDirectory copy = directory.afterCrash(CrashState.everything());
        boolean unused = KeydirImage.delete(copy);
        for (String name : names) {
            copy.delete(name);
        }
        return copy;
    }

    /** Returns per-segment statistics after a sweep, since a sweep may have run before the close. */
    private static Map<String, String> liveBytes(Stave store) {
        store.planMerge();
        return store.stats().segments().stream()
                .collect(Collectors.toMap(
                        SegmentStats::fileName,
                        s -> s.length() + " bytes, live " + s.liveBytes() + ", rest "
                                + (s.deadBytes() + s.tombstoneBytes())));
    }

    @Override
    public void close() {
        // Memory only.
    }
}
