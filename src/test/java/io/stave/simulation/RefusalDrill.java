package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.CorruptionException;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.StoreInternals;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/** An open refuses a directory whose files cannot be the whole store, names the culprit, and changes nothing. */
final class RefusalDrill {

    private static final int KEYS = 16;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private SimulatedDirectory checkpoint;

    private RefusalDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.checkpoint = side.files;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RefusalDrill drill = new RefusalDrill(run, dice, side);
            side.settings = side.settings.withImageKeys(dice.oneIn(4) ? 2 : side.settings.imageKeys());
            side.open();
            side.putAll(300);
            side.put(0, BLOB_LENGTH);
            drill.checkpoint = side.checkpoint();
            side.work(30);
            side.put(1, 100);
            if (dice.oneIn(2)) {
                side.store().merge();
            }
            run.idle(Duration.ofSeconds(5));
            side.close();
            List<Runnable> cases = List.of(
                    drill::loseManifest,
                    drill::loseSegment,
                    drill::swapSegment,
                    drill::copyCheckpointOver,
                    drill::addLaterSegment,
                    drill::putBackManifest,
                    drill::hideDrop,
                    drill::loseSyncedBytes,
                    drill::hideMergedDelete,
                    drill::hideMergeWithoutOutput,
                    drill::lowerCeiling);
            cases.forEach(one -> run.ledger.make(Check.EXACT_RECOVERY, one));
        }
    }

    private CorruptionException refusal(SimulatedDirectory files) {
        return RecoveryDrill.refusal(run, side, files);
    }

    /** Any one of these files shows that the directory is not that of a new store. */
    private void loseManifest() {
        for (String kept : List.of(".seg", ".hint", ".blob", "CHECKPOINT")) {
            SimulatedDirectory files = new SimulatedDirectory();
            Disks.list(checkpoint, kept).stream().limit(1).forEach(name -> Disks.copy(checkpoint, files, name));
            if (!Disks.list(files, "").isEmpty()) {
                CorruptionException refusal = refusal(files);
                assertEquals("MANIFEST", refusal.file());
                assertEquals(
                        kept.equals("CHECKPOINT"),
                        refusal.getMessage().contains("was interrupted"),
                        refusal::getMessage);
            }
        }
    }

    private void loseSegment() {
        SimulatedDirectory files = side.copy();
        ListedSegment listed = dice.among(Disks.manifest(files).segments());
        String name = SegmentNames.segment(listed.id());
        int kind = dice.below(3);
        run.log(List.of("delete ", "truncate ", "damage the header of ").get(kind) + name);
        switch (kind) {
            case 0 -> Disks.delete(files, name);
            case 1 -> files.damage(name, Arrays.copyOf(Disks.read(files, name), (int) listed.length() - dice.upTo(20)));
            default -> files.flip(name, dice.below(FileHeader.LENGTH));
        }
        assertEquals(name, refusal(files).file());
    }

    /**
     * Two copies write the same keys and lengths, so only the header and the digest tell their segments apart (I21).
     */
    private void swapSegment() {
        List<SimulatedDirectory> copies = List.of(side.copy(), side.copy());
        for (SimulatedDirectory copy : copies) {
            try (Stave store = side.open(copy)) {
                store.put(side.keys.key(2), side.value(100));
            }
        }
        String name = Disks.list(copies.get(0), ".seg").stream()
                .filter(one -> !side.files.has(one))
                .findAny()
                .orElseThrow();
        copies.get(0).damage(name, Disks.read(copies.get(1), name));
        assertTrue(refusal(copies.get(0)).getMessage().contains("another copy"));
    }

    private void copyCheckpointOver() {
        SimulatedDirectory files = side.copy();
        Disks.list(checkpoint, "").forEach(name -> Disks.copy(checkpoint, files, name));
        CorruptionException refusal = refusal(files);
        assertTrue(refusal.getMessage().contains("copied over this store"), refusal::getMessage);
    }

    /** The source of a restored store has gone on, and its newest records must not be deleted as leftovers. */
    private void addLaterSegment() {
        SimulatedDirectory files = new SimulatedDirectory();
        SimulatedRestore.run(run.host.access(checkpoint), run.host.access(files));
        Stored newest = side.records(side.files).stream()
                .max(Comparator.comparingLong(Stored::sequence))
                .orElseThrow();
        files.damage(newest.file(), Disks.read(side.files, newest.file()));
        if (dice.oneIn(2)) {
            files.flip(newest.file(), dice.below(FileHeader.LENGTH));
        }
        assertEquals("MANIFEST", refusal(files).file());
    }

    /** The MANIFEST is from a moment ago, and only the records in a segment that it does not list are newer. */
    private void putBackManifest() {
        SimulatedDirectory files = side.copy();
        SimulatedDirectory earlier;
        try (Stave store = side.open(files)) {
            store.put(side.keys.key(2), new byte[10]);
            StoreInternals.checkpoint(run.lie.apply(store), run.host.access(new SimulatedDirectory()));
            run.idle(Duration.ofSeconds(2));
            earlier = Disks.copy(files);
            IntStream.range(0, 30).forEach(i -> store.put(side.keys.key(3), new byte[400]));
        }
        Disks.list(earlier, ".seg").stream()
                .filter(name -> !files.has(name))
                .forEach(name -> Disks.copy(earlier, files, name));
        Disks.copy(earlier, files, "MANIFEST");
        List<String> unlisted = Disks.list(files, ".seg").stream()
                .filter(name -> !earlier.has(name))
                .toList();
        if (dice.oneIn(2)) {
            unlisted.forEach(name -> files.flip(name, SegmentHeader.LENGTH + 30));
        }
        assertEquals("MANIFEST", refusal(files).file());
    }

    /** A merge has recorded how much of the log is durable, so zeros there are no torn tail (I4). */
    private void loseSyncedBytes() {
        SimulatedDirectory files = side.copy();
        SimulatedDirectory killed;
        try (Stave store = side.open(files)) {
            List<Long> sealed =
                    store.stats().segments().stream().map(SegmentStats::id).toList();
            IntStream.range(0, KEYS).forEach(key -> store.put(side.keys.key(key), new byte[10]));
            store.merge(sealed.stream()
                    .filter(id -> Disks.isSealed(files, SegmentNames.segment(id)))
                    .toList());
            killed = Disks.copy(files);
        }
        ListedSegment log = Disks.manifest(killed).segments().stream()
                .filter(one -> !one.isSealed())
                .findFirst()
                .orElseThrow();
        String name = SegmentNames.segment(log.id());
        byte[] content = Disks.read(killed, name);
        Arrays.fill(
                content, dice.among(side.records(killed, name).subList(0, KEYS)).offset(), content.length, (byte) 0);
        killed.damage(name, content);
        CorruptionException refusal = refusal(killed);
        assertEquals(name, refusal.file());
        assertTrue(refusal.getMessage().contains(log.length() + " synced bytes"), refusal::getMessage);
    }

    /**
     * A merge has dropped the only write since the MANIFEST that is put back, a delete. MERGED still shows it (I16).
     */
    private void hideMergedDelete() {
        SimulatedDirectory files = side.copy();
        SimulatedDirectory earlier;
        try (Stave store = side.open(files)) {
            store.apply(new Batch().put(new byte[1], new byte[1]).put(new byte[2], new byte[1]));
            StoreInternals.checkpoint(run.lie.apply(store), run.host.access(new SimulatedDirectory()));
            run.idle(Duration.ofSeconds(2));
            earlier = Disks.copy(files);
            store.delete(new byte[1]);
            store.merge();
        }
        Disks.addData(earlier, files);
        Disks.copy(earlier, files, "MANIFEST");
        assertEquals("MANIFEST", refusal(files).file());
    }

    /** No file is left that the older MANIFEST does not list. Only MERGED tells this from a lost segment. */
    private void hideMergeWithoutOutput() {
        try (SideStore other = new SideStore(run, dice, 2)) {
            other.open();
            other.put(0, 100);
            other.seal();
            other.put(1, 100);
            other.reopen();
            SimulatedDirectory earlier = other.copy();
            other.delete(1);
            other.seal();
            other.store()
                    .merge(other.store().stats().segments().stream()
                            .filter(segment -> segment.liveBytes() == 0 && segment.state() == SegmentStats.State.SEALED)
                            .map(SegmentStats::id)
                            .toList());
            other.close();
            SimulatedDirectory files = other.copy();
            Disks.copy(earlier, files, "MANIFEST");
            refusal(files);
            Repairer repairer = new Repairer(run, other);
            SimulatedDirectory incomplete = Disks.copy(files);
            Disks.delete(
                    incomplete,
                    other.newest(0).file(),
                    DamagedFiles.hint(other.newest(0).file()));
            assertNull(repairer.dryRun(incomplete).rebuild());
            String reason = repairer.repair(files, earlier).rebuild().reason();
            assertTrue(reason.contains("a later merge has removed"), reason);
            repairer.assertRepaired(files, other.versions);
        }
    }

    /** The log has a version that the MANIFEST has not reserved, so that is stale (I3). A repair rebuilds it. */
    private void lowerCeiling() {
        try (SideStore fork = side.fork()) {
            long version = fork.put(0, new byte[1], SYNC);
            fork.kill();
            Disks.editManifest(fork.files, manifest -> manifest.withSequenceCeiling(version - 1));
            assertEquals("MANIFEST", refusal(fork.files).file());
            String reason = new Repairer(run, side).repair(fork.files).rebuild().reason();
            assertTrue(reason.contains("older than the versions"), reason);
        }
    }

    /** The only write since the MANIFEST that is put back is a drop, which has started a segment. */
    private void hideDrop() {
        try (SideStore fork = side.fork()) {
            fork.put(2, 10);
            fork.seal();
            SimulatedDirectory earlier = fork.copy();
            try (Snapshot unused = fork.store().snapshot()) {
                fork.drop(0, KEYS);
                fork.store().sync();
                fork.kill();
            }
            Disks.addData(earlier, fork.files);
            Disks.copy(earlier, fork.files, "MANIFEST");
            assertEquals("MANIFEST", refusal(fork.files).file());
        }
    }
}
