package io.stave.engine.repair;

import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.Provenance;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Replaces lost records with those of spare segments: files that are not part of the store, such as the inputs of a
 * merge whose output a copy of the directory has missed. Read-only.
 *
 * <p>A spare's put may have lost its tombstone (I6), so spares supply no more than necessary:
 *
 * <ul>
 *   <li>If a hint names the lost records, only copies of those.
 *   <li>Otherwise every tombstone or expired put, and every put that is no newer than the lost data. Such a put is
 *       doubtful, unless the files have every later sequence that could be its tombstone.
 * </ul>
 *
 * <p>A copy of the store that has diverged uses the same sequences for other records, so its segments supply nothing
 * (I21). If a spare's {@link Provenance} is unknown, its puts are compared with what is left of the lost ones, and are
 * doubtful if that proves nothing.
 */
final class SpareSegments {

    private static final long UNBOUNDED = Long.MAX_VALUE;

    private final StoreDirectory directory;
    private final RepairPlan plan;
    private final long now = Platform.now().toEpochMilli();

    /** The sequences of the records that the store has, or gets from a spare. */
    private final SequenceSet present = new SequenceSet();

    /** The sequences of all records that are known, including those that spares do not supply. */
    private final SequenceSet known = new SequenceSet();

    private final LostPuts wanted;

    /** An upper bound on the sequences of lost records that no hint names, or 0 if there are none. */
    private final long unnamedLoss;

    private SpareSegments(StoreDirectory directory, RepairPlan plan, Manifest expected) {
        this.directory = directory;
        this.plan = plan;
        this.wanted = new LostPuts(directory, plan);
        this.unnamedLoss = unnamedLoss(plan, expected);
    }

    /**
     * Returns the plan with an entry for each spare that supplies records.
     *
     * @param expected lists what the store should have, and none of the spares
     */
    static RepairPlan supply(
            StoreDirectory directory,
            RepairPlan plan,
            Manifest expected,
            List<FoundSegment> unlisted,
            DoubtfulPuts doubtful)
            throws IOException {
        SpareSegments supply = new SpareSegments(directory, plan, expected);
        if (unlisted.isEmpty() || (supply.unnamedLoss == 0 && plan.lostRecords().isEmpty())) {
            return plan;
        }
        List<FoundSegment> spares = new ArrayList<>();
        for (FoundSegment segment : unlisted) {
            if (!supply.isForeign(segment, segment.provenance(expected))) {
                spares.add(segment);
            }
        }
        supply.readSequences(spares);
        long lastUnknown = supply.lastUnknownSequence(expected.retention());
        List<Damage> suppliers = new ArrayList<>();
        for (FoundSegment spare : spares) {
            Damage supplier = supply.take(spare, spare.provenance(expected), lastUnknown, doubtful);
            if (supplier.kept() > 0) {
                suppliers.add(supplier);
            }
        }
        List<Damage> damages = new ArrayList<>(plan.damages());
        damages.replaceAll(
                damage -> damage.withRecords(lost -> lost.tombstone() || !supply.present.contains(lost.version())));
        damages.addAll(suppliers);
        return plan.withDamages(damages).with(ReadableDrops.withSpares(directory, plan, spares));
    }

    private static long unnamedLoss(RepairPlan plan, Manifest expected) {
        Map<Long, Long> lengths = new HashMap<>();
        plan.manifest().segments().forEach(segment -> lengths.put(segment.id(), segment.length()));
        for (Damage damage : plan.damages()) {
            lengths.put(damage.segment().id(), damage.records() == null ? -1 : damage.end());
        }
        return expected.segments().stream()
                .filter(segment -> lengths.getOrDefault(segment.id(), 0L) < segment.length())
                .mapToLong(segment -> segment.isSealed() ? segment.maxSequence() : UNBOUNDED)
                .max()
                .orElse(0);
    }

    private boolean isForeign(FoundSegment segment, Provenance provenance) throws IOException {
        boolean[] foreign = {false};
        salvage(segment)
                .walk(record -> foreign[0] = foreign[0]
                        || provenance.isForeign(record.sequence())
                        || (record.isPut()
                                && wanted.contains(record.sequence())
                                && match(record, provenance) == LostPuts.Match.OTHER));
        return foreign[0];
    }

    private LostPuts.Match match(RecordCursor put, Provenance provenance) throws IOException {
        return provenance.isOwn(put.sequence()) ? LostPuts.Match.SAME : wanted.compare(put);
    }

    private void readSequences(List<FoundSegment> spares) throws IOException {
        plan.walk(directory, file -> record -> {
            present.add(record.sequence());
            known.add(record.sequence());
        });
        for (Damage.LostRecord lost : plan.lostRecords()) {
            if (lost.tombstone()) {
                present.add(lost.version());
            }
            known.add(lost.version());
        }
        for (FoundSegment spare : spares) {
            salvage(spare).walk(record -> known.add(record.sequence()));
        }
    }

    /** The highest sequence that may be a tombstone which is lost, or which a merge has dropped. */
    private long lastUnknownSequence(@Nullable RetentionState retention) {
        long sequence = retention == null ? UNBOUNDED : Math.max(retention.from(), unnamedLoss);
        while (sequence > 0 && known.contains(sequence)) {
            sequence--;
        }
        return sequence;
    }

    private Damage take(FoundSegment spare, Provenance provenance, long lastUnknown, DoubtfulPuts doubtful)
            throws IOException {
        String name = spare.name();
        SequenceSet skipped = new SequenceSet();
        Salvage salvage = salvage(spare);
        salvage.walk(record -> {
            long sequence = record.sequence();
            if (!isNeeded(record) || lacksBlob(name, record) || !present.add(sequence)) {
                skipped.add(sequence);
            } else if (!hidesOnly(record)
                    && (wanted.contains(sequence)
                            ? match(record, provenance) != LostPuts.Match.SAME
                            : sequence < lastUnknown)) {
                doubtful.add(name, record);
            }
        });
        return Damage.supplier(spare.unsealed(), salvage.kept()).without(skipped);
    }

    /** A tombstone with the sequence of a lost put is a stand-in that an interrupted repair has written. */
    private boolean isNeeded(RecordCursor record) {
        if (wanted.contains(record.sequence())) {
            return record.isPut();
        }
        return hidesOnly(record) ? unnamedLoss > 0 : record.sequence() <= unnamedLoss;
    }

    private boolean hidesOnly(RecordCursor record) {
        return record.tombstone() || (record.hasExpiry() && record.expiry() <= now);
    }

    private boolean lacksBlob(String file, RecordCursor record) throws IOException {
        return record.kind() == RecordKind.BLOB
                && !hidesOnly(record)
                && !directory.exists(BlobReference.decode(record.value(), file, record.offset())
                        .file());
    }

    private Salvage salvage(FoundSegment spare) {
        return new Salvage(directory, plan.manifest().sequenceCeiling(), spare.unsealed(), Salvage.WHOLE_FILE);
    }
}
