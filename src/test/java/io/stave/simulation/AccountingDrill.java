package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Snapshot;
import io.stave.StoreIOException;
import io.stave.engine.format.hint.HintWriter;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** The space that a store reports as spare or pinned follows exactly what it has written, and has yet to. */
final class AccountingDrill {

    private static final int KEYS = SmallVolume.KEYS;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final SmallVolume volume;

    private AccountingDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.volume = new SmallVolume(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            AccountingDrill drill = new AccountingDrill(run, dice, side);

            run.ledger.make(
                    Check.ADMISSION,
                    run.inTurn(
                            dice,
                            drill::hints,
                            drill::merges,
                            drill::drops,
                            drill::dropOnFullDisk,
                            drill::otherCommits,
                            drill::ownFiles,
                            drill::readingDuringBlob));
        }
    }

    private long spare() {
        run.idle(Duration.ofSeconds(20)); // for STATS
        return volume.spare();
    }

    /** A put also takes the room for its hint entry, until the hint is written. */
    private void hints() {
        side.open();
        side.put(0, 1);
        long before = spare();
        side.putBatch(1, 200, 1);
        int entry = HintWriter.bytesFor(6, false);
        assertEquals(199 * (side.recordLength(1) + entry), before - spare(), 600);
        side.seal();
        assertSameAfterReopen();
    }

    private void assertSameAfterReopen() {
        long before = spare();
        side.reopen();
        assertEquals(spare(), before, 700, "spare bytes");
    }

    /** The size limit does not count the application's files in the directory, whatever their names end with. */
    private void ownFiles() {
        side.files.capacity(Configuration.LARGE_VOLUME);
        side.atOpen = process -> {};
        side.options = side.options.maxDiskBytes(Configuration.LIMIT);
        side.open();
        side.put(0, 1);
        side.reopen();
        long before = spare();
        side.close();
        side.files.damage("notes.txt", new byte[100_000]);
        side.files.damage("export.tmp", new byte[100_000]);
        side.open();
        assertEquals(before, spare(), 20_000, "spare bytes");
    }

    /** A merge returns all that it has reserved, also if it fails. */
    private void merges() {
        side.open();
        side.putAll(200);
        IntStream.range(0, KEYS / 4).forEach(i -> side.put(4 * i, 1));
        side.seal();
        String refused = dice.of("MANIFEST.tmp", ".hint.tmp");
        side.process().refusesToCreate = name -> name.endsWith(refused);
        try {
            side.store().merge();
            assertTrue(
                    side.store().health().describe().contains("hint"),
                    side.store().health()::describe);
        } catch (StoreIOException e) {
            assertEquals("MANIFEST.tmp", refused);
        }
        side.process().refusesToCreate = name -> false;
        run.idle(Duration.ofSeconds(70));
        assertSameAfterReopen();
        side.put(1, 1);
        side.store().merge();
        assertSameAfterReopen();
    }

    /**
     * An unfinished drop takes the room for its three copies in MANIFESTs at once, and no more when they are written.
     */
    private void drops() {
        side.open();
        IntStream.range(0, 60).forEach(i -> side.store().put(longKey(i, 1), new byte[1]));
        side.put(0, 1);
        side.seal();
        try (Snapshot unused = side.store().snapshot()) {
            long before = spare();
            Batch drops = new Batch();
            IntStream.range(0, 60).forEach(i -> drops.dropRange(longKey(i, 0), longKey(i, 2)));
            side.store().apply(drops);
            long bytes = 60 * 2 * longKey(0, 0).length;
            long after = spare();
            assertEquals(4.5 * bytes, before - after, 0.6 * bytes);
            side.seal();
            assertEquals(after, spare(), 1_500, "spare bytes once the MANIFEST lists them");
            side.put(1, 1);
            side.put(1, 1);
            side.seal();
            side.mergeSegmentsOf(1);
            assertEquals(after, spare(), 2_500, "spare bytes once MERGED lists them");
        }
    }

    private static byte[] longKey(int number, int last) {
        byte[] key = new byte[100];
        key[0] = (byte) number;
        key[key.length - 1] = (byte) last;
        return key;
    }

    /** It does without tombstones, and starts a segment, so that a merge can remove the keys in the last one. */
    private void dropOnFullDisk() {
        side.options = side.options.keepChanges(Duration.ofDays(1));
        side.open();
        side.drop(0, 1); // the first one starts a segment anyway
        volume.fill();
        int key = SmallVolume.FIRST_FILLER;
        long last = side.put(key, 1_500);
        String log = side.newest(key).file();
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(key, key + 50);
            assertTrue(side.store().changes(new byte[0]).since() > last);
            assertTrue(
                    side.records(side.files, log).stream().noneMatch(record -> record.sequence() > last),
                    "the drop shares a segment with its keys");
        }
    }

    /** A blob's space is gone for later puts, even if another call has found it free while the blob was written. */
    private void readingDuringBlob() {
        side.options = side.options.blobThreshold(3_000);
        side.open();
        volume.fillUntil(40_000);
        side.reopen();
        side.put(1, 10); // the log now relies on this reading for half of the spare bytes
        side.process().refusesToCreate = name -> {
            if (name.endsWith(".blob")) {
                side.store().openWriter(side.keys.key(1)).expect(1).close();
            }
            return false;
        };
        side.put(0, (int) spare() - 1_000);
        assertNotNull(SmallVolume.refusal(() -> IntStream.range(1, 5).forEach(key -> side.put(key, 500))));
    }

    /** What a commit frees counts also if it is long or replaces a pending put. A new expiry does not free a blob. */
    private void otherCommits() {
        side.options = side.options.blobThreshold(3_000);
        side.settings = side.settings.withLargeBytes(2_100);
        side.open();
        side.put(0, 5_000);
        volume.fill();
        Instant later = Instant.ofEpochMilli(run.millis() + 1_000_000);
        // A few may just fit.
        assertNotNull(SmallVolume.refusal(() ->
                IntStream.range(0, 8).forEach(i -> side.store().setExpiry(side.keys.key(0), later.plusSeconds(i)))));
        int key = SmallVolume.FIRST_FILLER;
        assertNotNull(SmallVolume.refusal(() -> side.putBatch(key, key + 6, 2_001)));
        side.putBatch(key, key + 6, 400);
        side.slowDownFsyncs(Duration.ofSeconds(1));
        CompletableFuture<?> pending = side.putAsync(key, 200, SYNC);
        side.put(key, 100);
        Simulation.join(pending);
    }
}
