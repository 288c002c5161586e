package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Drops;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Collects the drops that the MANIFEST or an intact record has, whether or not they have ended. Read-only. */
final class ReadableDrops {

    private final StoreDirectory directory;
    private final long sequenceCeiling;
    private final Map<Long, Drop> bySequence = new TreeMap<>();

    private ReadableDrops(StoreDirectory directory, long sequenceCeiling) {
        this.directory = directory;
        this.sequenceCeiling = sequenceCeiling;
    }

    /** {@code log} has the unsealed segments. */
    static Drops of(StoreDirectory directory, RepairPlan plan, List<LogPart> log) throws IOException {
        if (plan.manifest().drops() == null) {
            return Drops.NONE;
        }
        ReadableDrops found = new ReadableDrops(directory, plan.manifest().sequenceCeiling());
        plan.manifest().unfinishedDrops().forEach(found::add);
        Map<Long, Long> ends = new HashMap<>();
        log.forEach(part -> ends.put(part.segment().id(), part.end()));
        for (ListedSegment segment : plan.manifest().segments()) {
            found.read(segment, ends.getOrDefault(segment.id(), segment.length()));
        }
        return Drops.of(List.copyOf(found.bySequence.values()), 0);
    }

    /**
     * Adds the drops of spare segments, which may hide the puts that other spares supply. An unsealed one may end in
     * writes that the store has never had.
     */
    static Drops withSpares(StoreDirectory directory, RepairPlan plan, List<FoundSegment> spares) throws IOException {
        ReadableDrops found = new ReadableDrops(directory, plan.manifest().sequenceCeiling());
        plan.drops().list().forEach(found::add);
        for (FoundSegment spare : spares) {
            if (spare.isSealed() && plan.manifest().drops() != null) {
                found.read(spare.unsealed(), spare.length());
            }
        }
        return Drops.of(List.copyOf(found.bySequence.values()), 0);
    }

    private void add(Drop drop) {
        bySequence.putIfAbsent(drop.sequence(), drop);
    }

    private void read(ListedSegment segment, long end) throws IOException {
        try {
            if (mayHaveDrops(segment)) {
                Salvage salvage = new Salvage(directory, sequenceCeiling, segment, end);
                salvage.walk(record -> {});
                salvage.drops().forEach(this::add);
            }
        } catch (NoSuchFileException e) {
            // It is lost, or a writer has deleted it during a dry run.
        }
    }

    private boolean mayHaveDrops(ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            return SegmentHeader.read(file).allowsDrops();
        } catch (CorruptionException e) {
            return true;
        }
    }
}
