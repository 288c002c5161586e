package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.SegmentHint;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Replaces lost records with those of backups, in whichever segments they are stored there. Read-only.
 *
 * <p>A sequence identifies a record only where both {@linkplain BackupHistory histories} name the same epoch for it.
 * Where one of them does not know, the record must match what is left of the lost one, or it is reported as doubtful.
 *
 * <ul>
 *   <li>If a hint names the lost records, only the live ones among them are taken.
 *   <li>Otherwise a segment of the log gets back its whole range of sequences.
 *   <li>The output of a merge held only some of its range. So every record from its first sequence on is taken, and the
 *       puts are doubtful: a merge may have dropped their tombstones since the backup (I6).
 * </ul>
 */
final class BackupRecords {

    /** The sequences of records that no hint names. {@code exact} if the store has had all of them until the damage. */
    private record Gap(long first, long last, boolean exact) {}

    private static final long NO_HOME = 0;

    private final StoreDirectory store;
    private final RepairPlan plan;
    private final LostPuts lost;

    private final NavigableSet<Long> wanted = new TreeSet<>();
    private final SequenceSet found = new SequenceSet();
    private final List<Gap> gaps = new ArrayList<>();

    /** The sequences that the store has, if there are gaps, and those that were taken. */
    private final SequenceSet present = new SequenceSet();

    /** The segments that earlier generations have had intact. */
    private final Set<String> searched = new HashSet<>();

    private final List<Damage> suppliers = new ArrayList<>();
    private final DoubtfulPuts doubtful = new DoubtfulPuts();
    private final Map<Long, Drop> drops = new TreeMap<>();

    /** Whether the generation that is being searched must not fill gaps. */
    private boolean onlyWanted;

    private BackupRecords(StoreDirectory store, RepairPlan plan) {
        this.store = store;
        this.plan = plan;
        this.lost = new LostPuts(store, plan);
    }

    /** Returns the plan with an entry for each segment that supplies records, or null if none does. */
    static @Nullable RepairPlan supply(StoreDirectory store, RepairPlan plan, Iterable<Generation> generations)
            throws IOException {
        if (!generations.iterator().hasNext()) {
            return null;
        }
        BackupRecords search = new BackupRecords(store, plan);
        search.findWhatIsLost();
        for (var each = generations.iterator(); search.isIncomplete() && each.hasNext(); ) {
            search.search(each.next());
        }
        return search.suppliers.isEmpty() && search.drops.isEmpty() ? null : search.result();
    }

    private boolean isIncomplete() {
        return !wanted.isEmpty() || !gaps.isEmpty() || !plan.mayHaveHeldDrops().isEmpty();
    }

    private void findWhatIsLost() throws IOException {
        Losses.livePuts(store, plan).forEach(put -> wanted.add(put.version()));
        for (Damage damage : plan.damages()) {
            if (damage.records() == null || damage.cut() != null) {
                gaps.add(gap(damage.segment()));
            }
        }
        if (lacksSegments(plan.rebuild())) {
            gaps.add(new Gap(1, plan.manifest().sequenceCeiling(), false));
        }
        if (!gaps.isEmpty()) {
            plan.walk(store, file -> record -> present.add(record.sequence()));
            plan.lostRecords().stream()
                    .filter(record -> !wanted.contains(record.version()))
                    .forEach(record -> present.add(record.version()));
        }
    }

    /** Without {@code MERGED}, nothing shows whether an unreadable segment was part of the store. */
    private boolean lacksSegments(@Nullable Rebuild rebuild) {
        return rebuild != null
                && (rebuild.missingSegments() > 0
                        || (!rebuild.unreadable().isEmpty() && MergedFile.read(store) == null));
    }

    /** A rebuild does not know the sequences of a damaged segment. */
    private Gap gap(ListedSegment segment) throws IOException {
        Manifest manifest = plan.manifest();
        if (!segment.isSealed() && plan.rebuild() == null) {
            // It was created in advance. Merges may have dropped the deletes of the segment that was active then.
            long sealed =
                    Math.max(manifest.lastSealedSequence(), manifest.history().last());
            return new Gap(Math.max(segment.minSequence(), sealed + 1), manifest.sequenceCeiling(), true);
        } else if (!segment.isSealed()) {
            return new Gap(segment.minSequence(), manifest.sequenceCeiling(), false);
        } else if (plan.rebuild() != null) {
            return new Gap(Math.max(1, baseSequence(segment)), manifest.sequenceCeiling(), false);
        }
        boolean log = baseSequence(segment) > 0;
        return new Gap(segment.minSequence(), log ? segment.maxSequence() : manifest.lastSealedSequence(), log);
    }

    private long baseSequence(ListedSegment segment) throws IOException {
        try (ReadableFile file = store.open(SegmentNames.segment(segment.id()))) {
            return SegmentHeader.read(file).baseSequence();
        } catch (CorruptionException | NoSuchFileException e) {
            return 0;
        }
    }

    private void search(Generation generation) throws IOException {
        Manifest manifest = generation.manifest();
        BackupHistory history = new BackupHistory(store, plan, manifest);
        boolean own = history.isOfStore();
        boolean whole = manifest != null;
        onlyWanted = generation.isLater() || history.isForkOfLog();
        for (ListedSegment segment : generation.segments(manifest)) {
            String identity =
                    segment.storeId() + " " + segment.id() + " " + segment.digest() + " " + own + " " + onlyWanted;
            if (!searched.contains(identity) && mayHaveLostRecords(generation, segment)) {
                boolean intact = take(generation, history, segment);
                whole &= intact;
                if (intact && segment.isSealed()) {
                    searched.add(identity);
                }
            }
        }
        if (manifest != null && !onlyWanted) {
            manifest.unfinishedDrops().stream()
                    .filter(drop -> isLost(drop) && history.isOwn(drop.sequence()))
                    .forEach(this::take);
        }
        // An older backup has nothing more for a gap, except for garbage.
        if (whole && own && !onlyWanted && !history.isFork()) {
            gaps.clear();
        }
    }

    /** Hints do not list drops, so one can be lost where there is no gap. */
    private boolean isLost(Drop drop) {
        return plan.ownDamages().stream()
                .filter(damage -> damage.segment().id() == drop.segmentId())
                .flatMap(damage -> damage.lost().stream())
                .anyMatch(range -> range.from() < drop.offset() + drop.length() && drop.offset() < range.to());
    }

    /** Without a home, it gets a new one. The store's segment of this id may lack its record. */
    private void take(Drop drop) {
        drops.put(drop.sequence(), new Drop(drop.range(), drop.silent(), drop.sequence(), NO_HOME, 0));
    }

    private boolean mayHaveLostRecords(Generation generation, ListedSegment segment) {
        long last = segment.isSealed() ? segment.maxSequence() : Long.MAX_VALUE;
        if (gaps.stream().anyMatch(gap -> gap.first <= last && segment.minSequence() <= gap.last)) {
            return true;
        }
        Long next = wanted.ceiling(segment.minSequence());
        if (next == null || next > last) {
            return false;
        }
        try (HintReader hint = SegmentHint.open(generation.files(), segment)) {
            boolean[] listed = {false};
            hint.read(entry -> listed[0] |= wanted.contains(entry.sequence()));
            return listed[0];
        } catch (BadHintException e) {
            return true;
        }
    }

    /** Returns whether the segment is intact. */
    private boolean take(Generation generation, BackupHistory history, ListedSegment segment) throws IOException {
        String name = SegmentNames.segment(segment.id());
        long end = segment.isSealed() ? segment.length() : Salvage.WHOLE_FILE;
        Salvage salvage = new Salvage(generation.files(), plan.manifest().sequenceCeiling(), segment, end);
        boolean related = plan.manifest().knows(segment.storeId()) || history.isOfStore();
        SequenceSet skipped = new SequenceSet();
        try {
            salvage.walk(record -> {
                if ((onlyWanted && !wanted.contains(record.sequence())) || !accepts(record, history, related, name)) {
                    skipped.add(record.sequence());
                }
            });
        } catch (NoSuchFileException e) {
            return false;
        }
        for (Drop drop : salvage.drops()) {
            if (!onlyWanted && gapAt(drop.sequence()) != null && history.isOwn(drop.sequence())) {
                take(drop);
            }
        }
        if (salvage.kept() > skipped.size()) {
            suppliers.add(
                    Damage.fromBackup(generation, segment, end, salvage.kept()).without(skipped));
        }
        return salvage.lost().isEmpty();
    }

    private boolean accepts(RecordCursor record, BackupHistory history, boolean related, String file)
            throws IOException {
        long sequence = record.sequence();
        boolean certain = history.isShared(sequence);
        if (wanted.contains(sequence)) {
            if (!record.isPut() || !lost.hasKeyOf(record) || history.hasDiverged(sequence)) {
                return false;
            }
            LostPuts.Match match = certain ? LostPuts.Match.SAME : lost.compare(record);
            // An unrelated store or a fork may well have the same keys in the same order.
            if (match == LostPuts.Match.OTHER
                    || (match == LostPuts.Match.POSSIBLE && (!related || history.mayBeForked(sequence)))) {
                return false;
            }
            certain = match == LostPuts.Match.SAME;
            wanted.remove(sequence);
            found.add(sequence);
        } else {
            Gap gap = gapAt(sequence);
            if (gap == null || present.contains(sequence) || !history.isOwn(sequence)) {
                return false;
            }
            certain &= gap.exact;
        }
        present.add(sequence);
        if (!certain && record.isPut()) {
            doubtful.add(file, record);
        }
        return true;
    }

    /** Prefers an exact one. */
    private @Nullable Gap gapAt(long sequence) {
        Gap best = null;
        for (Gap gap : gaps) {
            if (gap.first <= sequence && sequence <= gap.last && (best == null || gap.exact)) {
                best = gap;
            }
        }
        return best;
    }

    private RepairPlan result() throws IOException {
        List<Damage> damages = new ArrayList<>(plan.damages());
        damages.replaceAll(damage -> damage.withRecords(record -> !found.contains(record.version())));
        damages.addAll(suppliers);
        plan.drops().list().forEach(drop -> drops.put(drop.sequence(), drop));
        RepairPlan supplied = plan.withDamages(damages).with(Drops.of(List.copyOf(drops.values()), 0));
        plan.unconfirmed().forEach(doubtful::add);
        return supplied.with(plan.rebuild(), doubtful.newest(store, supplied));
    }
}
