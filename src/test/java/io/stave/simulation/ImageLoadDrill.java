package io.stave.simulation;

import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BlobUpload;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.SavedTable;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Opens copies of one store with a keydir image. The load runs in the background, gives way to the application, and is
 * followed by the work that the image has put off.
 */
final class ImageLoadDrill {

    private static final int KEYS = 24;

    private final Simulation run;
    private final SideStore side;

    /** Whether the store has tried to save a table since its open. No attempt succeeds, because that takes long. */
    private final AtomicBoolean saves = new AtomicBoolean();

    private ImageLoadDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ImageLoadDrill drill = new ImageLoadDrill(run, side);
            drill.saveImage();
            SimulatedDirectory saved = side.files;
            long[] versions = side.versions.clone();
            List<Runnable> cases = List.of(
                    drill::countSegmentsOfTheImage,
                    drill::yieldToTheApplication,
                    () -> drill.saveStaleTables(run.inTurn(3, dice)),
                    drill::closeDuringLoad,
                    drill::evictForManifest,
                    drill::rebuildDamagedTables,
                    drill::forgetCommittedUpload,
                    drill::setExpiryDuringLoad,
                    drill::dropDuringLoad);
            for (Runnable next : cases) {
                side.files = Disks.copy(saved);
                System.arraycopy(versions, 0, side.versions, 0, KEYS);
                run.ledger.make(Check.REOPEN, next);
                side.kill();
            }
        }
    }

    /** The image knows one segment as sealed, and one as active. Each has a tombstone. */
    private void saveImage() {
        side.open();
        side.putAll(20);
        side.delete(KEYS - 1);
        side.settings = side.settings.withImageKeys(2);
        side.reopen();
        side.delete(KEYS - 2);
        run.idle(Duration.ofSeconds(20));
        side.close();
        side.atOpen = process -> {
            saves.set(false);
            process.refusesToCreate = name -> {
                boolean isTable = name.startsWith("keydir-");
                saves.compareAndSet(false, isTable);
                return isTable;
            };
        };
    }

    private void openWith(Consumer<ProcessDirectory> fault) {
        Consumer<ProcessDirectory> usual = side.atOpen;
        side.atOpen = usual.andThen(fault);
        side.open();
        side.atOpen = usual;
    }

    /** The load waits for this long once it has copied the tables. Returns whether it has got there. */
    private AtomicBoolean openWithSlowLoad(Duration delay) {
        AtomicBoolean reached = new AtomicBoolean();
        openWith(process -> process.onOpen = name -> {
            if (runsOn("stave-keydir") && !reached.getAndSet(true)) {
                run.scheduler.sleep(delay.toNanos());
            }
        });
        return reached;
    }

    /** Without reading the older hint, the store knows its tombstones. It keeps the tables as they are. */
    private void countSegmentsOfTheImage() {
        List<String> tables = Disks.list(side.files, ".table");
        RecoveryReport report = side.open().recoveryReport();
        assertEquals(tables, Disks.list(side.files, ".table"));
        assertTrue(report.keydirRestored());
        assertEquals(KEYS - 2, report.recordsRecovered());
        assertEquals(1, report.segmentsFromHints());
        for (SegmentStats segment : side.stats().segments()) {
            assertTrue(segment.state() != SegmentStats.State.SEALED || segment.tombstoneBytes() > 0, segment::toString);
        }
        run.idle(Duration.ofSeconds(5));
        assertFalse(saves.get(), "a current image is saved again");
    }

    /** On a few processors the load lets the application start first, unless a call waits for it. */
    private void yieldToTheApplication() {
        AtomicBoolean loaded = openWithSlowLoad(Duration.ZERO);
        run.idle(Duration.ofMillis(100));
        if (run.configuration.coldPercent() == 0) {
            assertEquals(run.configuration.processors() > 2, loaded.get());
        }
        long start = run.millis();
        side.store().recoveryReport();
        assertTrue(run.millis() - start < 250, "a call waits for the pause");
    }

    /** A write that an open has replayed, from the log, a hint or a segment, is a reason to save the image again. */
    private void saveStaleTables(int source) {
        side.open();
        side.put(0, side.value(1), SideStore.SYNC);
        if (source == 0) {
            side.kill();
        }
        side.close();
        Disks.deleteIf(source == 2, side.files, DamagedFiles.hint(side.newest(0).file()));
        side.open();
        run.idle(Duration.ofSeconds(5));
        assertTrue(saves.get(), "a stale image stays");
    }

    /** The store then returns its report so far. */
    private void closeDuringLoad() {
        openWithSlowLoad(Duration.ofSeconds(1));
        Stave store = side.store();
        side.close();
        assertTrue(store.recoveryReport().keydirRestored());
    }

    /** The open deletes the image if the disk has no room for a MANIFEST otherwise. */
    private void evictForManifest() {
        openWith(process -> process.refusesToWrite = name ->
                name.startsWith("MANIFEST") && !Disks.list(side.files, ".table").isEmpty());
        assertFalse(side.store().recoveryReport().keydirRestored());
        side.check();
    }

    /** Damaged tables are rebuilt after the open, without calls of its callback. They are unmapped afterwards. */
    private void rebuildDamagedTables() {
        List<String> damaged = Disks.list(side.files, ".table").stream()
                .filter(table -> Disks.read(side.files, table).length > SavedTable.BLOCK_LENGTH)
                .toList();
        damaged.forEach(table -> side.files.flip(table, SavedTable.BLOCK_LENGTH + 10));
        AtomicInteger progress = new AtomicInteger();
        side.options = side.options.recoveryProgress((phase, done, total) -> progress.incrementAndGet());
        side.open();
        int calls = progress.get();
        long start = run.millis();
        side.check();
        assertTrue(run.millis() - start < 400, "a lookup waits for the pause");
        RecoveryReport report = side.store().recoveryReport();
        assertEquals(KEYS - 2, report.recordsRecovered());
        assertTrue(String.valueOf(report.keydirRejected()).startsWith(damaged.get(0)), report::toString);
        assertEquals(calls, progress.get(), "progress is reported after the open");
        run.idle(Duration.ofSeconds(2));
        assertFalse(side.process().held().toString().contains(".table"), "a table stays mapped");
    }

    /** Its journal is durably deleted before its blob can be, or a power cut would make it resumable again. */
    private void forgetCommittedUpload() {
        byte[] value = side.value(SideStore.BLOB_THRESHOLD);
        BlobUpload upload = side.open().beginUpload(side.keys.key(0));
        upload.write(0, ByteBuffer.wrap(value));
        String journal = Disks.list(side.files, ".upload").get(0);
        byte[] content = Disks.read(side.files, journal);
        side.wrote(0, upload.commit(), value);
        side.kill();
        side.files.damage(journal, content);
        openWithSlowLoad(Duration.ofSeconds(3));
        side.put(1, side.value(1), SideStore.SYNC);
        side.store().recoveryReport();
        assertFalse(side.files.afterCrash(CrashState.syncedOnly()).has(journal));
    }

    /** That writes a new record for an old blob, which the load must not take for an orphan. */
    private void setExpiryDuringLoad() {
        byte[] value = side.value(SideStore.BLOB_LENGTH);
        side.open();
        side.put(0, value, SideStore.SYNC);
        side.close();
        openWithSlowLoad(Duration.ofSeconds(3));
        Instant tomorrow = Instant.ofEpochMilli(run.millis()).plus(Duration.ofDays(1));
        side.wrote(0, side.store().setExpiry(side.keys.key(0), tomorrow), value);
        side.store().recoveryReport();
        run.idle(Duration.ofSeconds(2));
        side.check();
    }

    /** Drops are finished only after the load, even for a merge. */
    private void dropDuringLoad() {
        side.open();
        side.drop(0, 10);
        run.idle(Duration.ofMillis(100));
        side.store().merge();
        assertEquals(KEYS - 12, side.stats().keys());
        side.check();
    }
}
