package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.StoreListener;
import io.stave.WriteOptions;
import io.stave.engine.format.segment.RecordKind;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** A merge keeps exactly the tombstones that shadow something (I6), and says which inputs it had to leave. */
final class TombstoneDrill implements StoreListener {

    private static final int KEYS = 600;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final List<CorruptionException> heard = new ArrayList<>();

    private TombstoneDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            TombstoneDrill drill = new TombstoneDrill(run, dice, side);
            side.options = side.options.listener(drill);
            side.open();
            run.ledger.make(
                    Check.MERGE_REPORT,
                    run.inTurn(
                            dice,
                            drill::withoutHint,
                            () -> run.inTurn(dice, drill::falseMatches, drill::deletedPut)
                                    .run(),
                            drill::damagedHint,
                            drill::expiredPut,
                            drill::plan,
                            drill::damagedInput));
        }
    }

    @Override
    public void corrupted(CorruptionException damage) {
        heard.add(damage);
    }

    private List<Long> segmentsAfter(long version) {
        side.seal();
        return side.stats().segments().stream()
                .filter(segment -> segment.minVersion() > version)
                .map(SegmentStats::id)
                .toList();
    }

    private void assertStaysDeleted() {
        side.reopen();
        side.check();
    }

    /** The older segment is scanned. If that fails, it may have any key. */
    private void withoutHint() {
        int variant = run.inTurn(3, dice);
        boolean damaged = variant == 1;
        boolean unreadable = variant == 2;
        side.putBatch(0, 10, 10);
        side.seal();
        Stored older = side.newest(9);
        side.putBatch(10, 20, 10);
        IntStream.range(7, 20).filter(key -> key != 9).forEach(side::delete);
        List<Long> newer = segmentsAfter(older.sequence());
        Disks.delete(side.files, DamagedFiles.hint(older.file()));
        if (damaged) {
            older.damageIn(side.files);
        } else if (unreadable) {
            side.process().unreadable.add(older.file());
        }
        assertEquals(damaged || unreadable ? 12 : 2, side.store().merge(newer).tombstonesKept());
        side.process().unreadable.clear();
        run.idle(Duration.ofSeconds(1));
        assertEquals(damaged, !heard.isEmpty());
        if (damaged) {
            older.damageIn(side.files);
        }
        assertStaysDeleted();
    }

    /** Its filter matches the keys, but its entries cannot confirm that. So the tombstones stay (I6). */
    private void damagedHint() {
        side.putBatch(0, KEYS, 1); // so that the filter is in another block
        side.reopen();
        int first = KEYS / 2;
        Stored older = side.newest(KEYS - 1);
        IntStream.range(first, first + 5).forEach(side::delete);
        List<Long> newer = segmentsAfter(older.sequence());
        String hint = DamagedFiles.hint(older.file());
        side.files.flip(hint, Disks.indexOf(side.files, hint, side.keys.key(first + 2)));
        assertEquals(5, side.store().merge(newer).tombstonesKept());
        assertStaysDeleted();
    }

    /** Among so many keys, a filter matches some by chance. */
    private void falseMatches() {
        IntStream.range(0, 12).forEach(i -> {
            side.putBatch(10 * i, 10 * i + 10, 1);
            side.checkpoint();
        });
        long last = side.versions[119];
        side.apply(IntStream.range(120, KEYS).boxed().toList(), Map.of());
        side.put(120, 1);
        side.put(120, 1);
        assertEquals(0, side.store().merge(segmentsAfter(last)).tombstonesKept());
    }

    /** A segment that is left unread, because all its records are dead, must not have an expired one that shadows. */
    private void expiredPut() {
        boolean shadows = run.either(dice);
        side.putBatch(0, 2, 10);
        side.seal();
        int key = shadows ? 0 : 2;
        long version = side.put(key, side.value(10), WriteOptions.defaults().timeToLive(Duration.ofSeconds(5)));
        side.seal();
        side.versions[key] = 0;
        run.idle(Duration.ofSeconds(10));
        if (run.either(dice)) { // the image lacks the key, so the next process does not see it expire
            side.settings = side.settings.withImageKeys(2);
            side.reopen();
            run.idle(Duration.ofSeconds(10));
            side.reopen();
        }
        MergeReport report = side.store().merge(segmentsAfter(version - 1));
        assertEquals(shadows ? 1 : 0, report.tombstonesKept());
        assertEquals(shadows ? 0 : 1, report.recordsDropped());
        assertTrue(shadows || side.store().changes(new byte[0]).since() >= version);
        assertStaysDeleted();
    }

    /** A deleted put leaves no tombstone, although an older one stays. That of its delete shadows both. */
    private void deletedPut() {
        for (int end = 2; end <= 3; end++) {
            side.apply(List.of(), Map.of(0, 10, end, 10));
            side.seal();
        }
        side.delete(0);
        MergeReport report = side.mergeSegmentsOf(3);
        assertEquals(List.of(1L, 0L), List.of(report.recordsDropped(), report.tombstonesKept()));
        assertStaysDeleted();
    }

    /** A plan counts tombstones only if they can go, and says why it leaves out a segment. */
    private void plan() {
        boolean retained = run.either(dice);
        side.options = side.options.keepChanges(Duration.ofDays(retained ? 1 : 0));
        side.reopen();
        side.putBatch(0, 20, 10);
        side.seal();
        side.putBatch(20, 30, 10);
        side.seal();
        IntStream.range(0, 10).forEach(side::delete);
        side.close();
        long tombstones = side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .mapToLong(record -> record.record().length())
                .sum();
        try (ReadOnlyStave reader = run.host.openReadOnly(side.files)) {
            long dead = reader.stats().space().deadBytes();
            assertEquals(dead + (retained ? 0 : tombstones), reader.planMerge().reclaimableBytes());
        }
        side.open();
        side.store().merge(segmentsAfter(side.versions[29]));
        MergePlan plan = side.store().planMerge();
        assertEquals(side.stats().space().deadBytes() + (retained ? 0 : tombstones), plan.reclaimableBytes());
        side.store().merge();
        MergePlan empty = side.store().planMerge();
        assertTrue(
                empty.isEmpty()
                        && empty.excluded().stream()
                                .allMatch(one -> one.reason().equals("nothing to reclaim")),
                empty::toString);
    }

    /** It stays until the corrupt record is dead. Then only a merge that includes it mends it. */
    private void damagedInput() {
        side.putBatch(0, 10, 100);
        side.seal();
        side.put(0, 10);
        Stored victim = side.newest(5);
        victim.damageIn(side.files);
        MergeReport report = side.store().merge();
        assertEquals(
                List.of(List.of(victim.segmentId()), List.of()),
                List.of(report.damagedSegments(), report.unreadableSegments()));
        run.idle(Duration.ofSeconds(2));
        assertArrayEquals(side.keys.key(5), heard.get(0).key());
        assertTrue(
                heard.get(0).getMessage().contains("put them again")
                        && heard.get(0).expected().matches(".*checksum \\p{XDigit}{8}.*"),
                heard.get(0)::getMessage);
        MergePlan plan = side.store().planMerge();
        assertTrue(
                plan.excluded().stream()
                        .anyMatch(one -> one.segmentId() == victim.segmentId()
                                && one.reason().contains("damaged")),
                plan::toString);
        side.put(5, 10);
        side.mergeSegmentsOf(5);
        assertTrue(side.stats().damage().segments() == 1, "a segment that was not chosen is merged");
        side.store().merge();
        assertEquals(0, side.stats().damage().segments());
        side.check();
    }
}
