package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The read-only first phase of a repair, which verifies every record to find the damaged segments.
 *
 * <p>Sealed segments are repaired independently. Unsealed ones form a chain, so if the synced part of one is damaged,
 * all of them are rewritten and sealed ({@link LogParts}). A torn tail is not damage, since the next open truncates it.
 */
final class RepairInspection {

    static final String ADVICE =
            "Restore the file from a backup, or run 'stave repair --dry-run'. Also check the disk.";

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final List<Damage> damages = new ArrayList<>();

    RepairInspection(StoreDirectory directory, Manifest manifest) {
        this.directory = directory;
        this.manifest = manifest;
    }

    /**
     * Builds a repair plan.
     *
     * @throws CorruptionException if the MANIFEST is corrupt, since the live files are then unknown
     */
    static RepairPlan plan(StoreDirectory directory) throws IOException {
        RepairInspection inspection = new RepairInspection(directory, manifest(directory));
        inspection.inspect();
        return new RepairPlan(inspection.manifest, List.copyOf(inspection.damages));
    }

    private static Manifest manifest(StoreDirectory directory) throws IOException {
        try {
            return ManifestFile.read(directory);
        } catch (NoSuchFileException e) {
            StoreFiles.checkNoDataFiles(directory);
            throw e;
        }
    }

    private void inspect() throws IOException {
        List<ListedSegment> unsealed = new ArrayList<>();
        for (ListedSegment segment : manifest.segments()) {
            if (segment.isSealed()) {
                String reason = reason(segment);
                if (reason != null) {
                    damages.add(salvage(segment, segment.length(), reason));
                }
            } else {
                unsealed.add(segment);
            }
        }
        List<LogPart> parts = LogParts.of(directory, manifest, unsealed);
        if (parts.stream().anyMatch(part -> part.reason() != null)) {
            for (LogPart part : parts) {
                damages.add(
                        salvage(part.segment(), part.end(), part.reason() == null ? Damage.COLLATERAL : part.reason()));
            }
        }
    }

    /** Returns a description of the damage in a sealed segment, or null if it is intact. */
    private @Nullable String reason(ListedSegment segment) throws IOException {
        try {
            check(directory, segment);
            return null;
        } catch (CorruptionException e) {
            return "at offset " + e.offset() + ": expected " + e.expected() + ", found " + e.actual();
        } catch (NoSuchFileException e) {
            return LogParts.MISSING_FILE;
        }
    }

    /**
     * Verifies an entire sealed segment.
     *
     * @throws CorruptionException if it does not match its MANIFEST entry
     * @throws NoSuchFileException if it is missing
     */
    static void check(StoreDirectory directory, ListedSegment segment) throws IOException {
        String name = SegmentNames.segment(segment.id());
        try (ReadableFile file = directory.open(name)) {
            SegmentHeader header = SegmentHeader.read(file, segment.storeId(), segment.id());
            ScanResult result = new SegmentScanner().scan(file, header, segment.length(), false, record -> {});
            if (result.end() != segment.length()) {
                throw new CorruptionException(name, result.stoppedAt(), result.expected(), result.actual(), ADVICE);
            }
            if (result.digest() != segment.digest()) {
                throw new CorruptionException(
                        name,
                        SegmentHeader.LENGTH,
                        String.format("records with digest %016x", segment.digest()),
                        String.format("records with digest %016x", result.digest()),
                        ADVICE);
            }
        }
    }

    /** Determines what can be salvaged from a segment. */
    private Damage salvage(ListedSegment segment, long end, String reason) throws IOException {
        String name = SegmentNames.segment(segment.id());
        Salvage salvage = new Salvage(directory, manifest, segment, end);
        DictionaryCopies copies;
        try {
            salvage.walk(record -> {});
            copies = salvage.dictionaryCopies();
        } catch (NoSuchFileException e) {
            return gone(segment, end, name, reason);
        }
        String description = reason;
        List<Damage.Range> lost = salvage.lost();
        if (copies != null && copies.isDamaged()) {
            description = copies.damage()
                    + (copies.isLost() ? ", so every compressed value is lost" : ", so the repair restores it")
                    + "; first error " + reason;
            lost = between(copies, lost);
        }
        return new Damage(
                segment, name, description, end, salvage.kept(), lost, salvage.tail(), lostRecords(segment, lost));
    }

    /** Excludes a copy of the dictionary from the lost ranges, since the repair restores it. */
    private static List<Damage.Range> between(DictionaryCopies copies, List<Damage.Range> lost) {
        return lost.stream()
                .map(range -> new Damage.Range(
                        Math.max(range.from(), copies.recordsFrom()), Math.min(range.to(), copies.recordsTo())))
                .filter(range -> range.from() < range.to())
                .toList();
    }

    private Damage gone(ListedSegment segment, long known, String name, String reason) {
        long end = known == Salvage.WHOLE_FILE ? segment.length() : known;
        return new Damage(
                segment,
                name,
                reason,
                end,
                0,
                end <= SegmentHeader.LENGTH ? List.of() : List.of(new Damage.Range(SegmentHeader.LENGTH, end)),
                null,
                lostRecords(segment, List.of(new Damage.Range(0, Long.MAX_VALUE))));
    }

    /** Returns the hint file's entries within the lost ranges, or null if there is no valid hint file. */
    private @Nullable List<Damage.LostRecord> lostRecords(ListedSegment segment, List<Damage.Range> lost) {
        List<Damage.LostRecord> records = new ArrayList<>();
        if (lost.isEmpty()) {
            return records;
        }
        if (!segment.isSealed()) {
            return null;
        }
        // A lost dictionary can leave as many ranges as there are records.
        NavigableMap<Long, Long> ends = new TreeMap<>();
        lost.forEach(range -> ends.merge(range.from(), range.to(), Math::max));
        try (HintReader hint =
                HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
            hint.read(entry -> {
                Map.Entry<Long, Long> range = ends.floorEntry((long) entry.offset());
                if (range != null && entry.offset() < range.getValue()) {
                    records.add(new Damage.LostRecord(
                            entry.offset(), entry.recordLength(), entry.sequence(), entry.tombstone(), entry.key()));
                }
            });
            return List.copyOf(records);
        } catch (BadHintException e) {
            return null;
        }
    }
}
