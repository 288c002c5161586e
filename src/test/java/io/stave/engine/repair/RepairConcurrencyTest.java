package io.stave.engine.repair;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a dry-run repair next to a running writer does not mistake concurrent changes for corruption. */
class RepairConcurrencyTest {

    @TempDir
    Path path;

    private Stave writer;
    private GateDirectory files;

    private void open(long segmentLength) throws IOException {
        writer =
                Stave.open(path, Options.defaults().segmentLength(segmentLength).mergePolicy(MergePolicy.manual()));
        files = new GateDirectory(ReadOnlyDirectory.open(path));
        for (int i = 0; i < 60; i++) {
            put(i % 20);
        }
    }

    @AfterEach
    void close() throws IOException {
        files.close();
        writer.close();
    }

    private void put(int key) {
        writer.put(("key-" + key).getBytes(), new byte[300]);
    }

    /** Runs an action before each open or read of a segment. */
    private AtomicInteger meanwhile(FileOp when, Runnable what) {
        AtomicInteger times = new AtomicInteger();
        files.rule((act, name, position, length) -> {
            if (act == when && GateDirectory.segment(name)) {
                times.incrementAndGet();
                what.run();
            }
        });
        return times;
    }

    @Test
    void concurrentlyMergedSegmentsAreNotReportedAsCorruption() throws IOException {
        open(4096);
        AtomicInteger times = meanwhile(FileOp.OPEN, writer::merge);
        assertEquals(List.of(), Repair.plan(files).damages());
        assertTrue(times.get() > 0);
    }

    /**
     * The damaged segment is unsealed when the check starts and sealed when it ends, which must not hide the damage.
     */
    @Test
    void corruptionIsFoundInConcurrentlySealedSegment() throws IOException {
        open(1 << 20);
        SegmentStats damaged = writer.stats().segments().get(0);
        try (RandomAccessFile file =
                new RandomAccessFile(path.resolve(damaged.fileName()).toFile(), "rw")) {
            file.seek(damaged.length() / 2);
            int there = file.read();
            file.seek(damaged.length() / 2);
            file.write(there ^ 1);
        }
        AtomicInteger manifests = new AtomicInteger();
        files.rule((act, name, position, length) -> {
            if (act == FileOp.OPEN && name.equals(ManifestFile.NAME) && manifests.incrementAndGet() == 2) {
                for (int i = 0; i < 5; i++) {
                    writer.put(("large-" + i).getBytes(), new byte[300_000]);
                }
                Background.await(() -> writer.stats().segments().get(0).state() == SegmentStats.State.SEALED);
            }
        });
        assertEquals(
                List.of(damaged.fileName()),
                Repair.plan(files).damages().stream().map(Damage::file).toList());
    }

    @Test
    void concurrentAppendsAreNotReportedAsCorruption() throws IOException {
        open(1 << 20);
        AtomicInteger times = meanwhile(FileOp.READ, () -> {
            put(7);
            put(8); // carries the sync marker for the previous write
        });
        assertEquals(List.of(), Repair.plan(files).damages());
        assertEquals(1, writer.stats().segments().size(), "precondition: the segment did not roll");
        assertTrue(times.get() > 0);
    }

    @Tag("long")
    @Test
    void concurrentRollsAndMergesAreNotReportedAsCorruption() throws IOException {
        open(4096);
        AtomicInteger number = new AtomicInteger();
        AtomicInteger times = meanwhile(FileOp.OPEN, () -> {
            for (int i = 0; i < 12; i++) {
                put(number.getAndIncrement() % 20);
            }
            writer.merge();
        });
        assertEquals(List.of(), Repair.plan(files).damages());
        assertTrue(times.get() > 0);
    }
}
