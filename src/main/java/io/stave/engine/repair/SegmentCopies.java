package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.FileView;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.SegmentIdentity;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds a store's segments in its backups. A name proves nothing, since forks reuse it (I21): the digest of a sealed
 * segment decides, or else the nonce in the header. Read-only.
 */
final class SegmentCopies {

    private SegmentCopies() {}

    /** Returns copies of those damaged segments that a backup can make whole. */
    static List<Copy> ofDamaged(StoreDirectory store, RepairPlan plan, Iterable<Generation> generations)
            throws IOException {
        List<Damage> wanted = new ArrayList<>(plan.damages());
        wanted.removeIf(damage -> damage.isDependent() || damage.isCollateral());
        List<Copy> copies = new ArrayList<>();
        for (var each = generations.iterator(); !wanted.isEmpty() && each.hasNext(); ) {
            Generation generation = each.next();
            for (var damages = wanted.iterator(); damages.hasNext(); ) {
                Copy copy = find(store, plan.manifest(), damages.next(), generation);
                if (copy != null) {
                    copies.add(copy);
                    damages.remove();
                }
            }
        }
        return copies;
    }

    private static @Nullable Copy find(StoreDirectory store, Manifest manifest, Damage damage, Generation generation)
            throws IOException {
        String name = damage.file();
        ListedSegment listed = damage.segment();
        ByteBuffer own = header(store, name);
        ByteBuffer other = header(generation.files(), name);
        if (!generation.files().exists(name) || (own != null && other != null && !own.equals(other))) {
            return null;
        }
        List<Damage.Range> ranges = new ArrayList<>(damage.lost());
        if (own == null) {
            if (!Stamp.isConfirmed(listed.stamp()) && isOfFork(store, manifest, damage, generation)) {
                return null;
            }
            ranges.add(new Damage.Range(0, SegmentHeader.LENGTH));
        }
        long end =
                own == null || damage.cut() == null ? damage.end() : Math.max(damage.end(), length(generation, listed));
        if (end > damage.end()) { // what looks like a torn write was complete when the backup was taken
            ranges.add(new Damage.Range(damage.end(), end));
        }
        // The copy may be damaged elsewhere, or date from when the segment was shorter.
        List<Copy.Content> candidates = new ArrayList<>();
        if (store.exists(name) && !ranges.isEmpty()) {
            candidates.add(() -> patched(store, generation.files(), name, ranges));
        }
        Copy.Check check;
        if (listed.isSealed() && listed.digest() != 0) {
            candidates.add(() -> generation.files().open(name));
            check = directory -> SegmentVerifier.scan(directory, listed, record -> {});
        } else if (other != null
                && (own != null
                        || Stamp.isConfirmed(listed.stamp())
                        || Generation.isOf(manifest, generation.manifest()))) {
            check = directory -> verifyWithoutDigest(directory, manifest, damage, end);
        } else {
            return null;
        }
        for (Copy.Content content : candidates) {
            Copy copy = new Copy(name, generation.name(), content, check);
            if (copy.isIntact(store)) {
                return ranges.isEmpty() && isIntact(store, copy) ? null : copy;
            }
        }
        return null;
    }

    /** The length that a backup lists for a segment, or 0. A later backup may have later writes in it. */
    private static long length(Generation generation, ListedSegment segment) throws IOException {
        Manifest saved = generation.manifest();
        return saved == null || generation.isLater()
                ? 0
                : saved.segment(segment.id()).map(ListedSegment::length).orElse(0L);
    }

    /** For a segment whose nonce is lost. A fork's header would fit its records, and no digest covers that. */
    private static boolean isOfFork(StoreDirectory store, Manifest manifest, Damage damage, Generation generation)
            throws IOException {
        Manifest saved = generation.manifest();
        if (damage.kept() == 0) {
            // A digest decides by itself, even if the backup has diverged later.
            return damage.segment().digest() == 0 && saved != null && hasOtherHeader(store, generation, saved);
        }
        // Two histories differ most likely at the end.
        long[] last = new long[2];
        damage.salvage(store, manifest.sequenceCeiling()).walk(record -> {
            last[0] = record.offset();
            last[1] = RecordFormat.storedChecksum(record.buffer(), record.position());
        });
        ByteBuffer head = ByteBuffer.allocate(RecordFormat.HEADER_LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        try (ReadableFile copy = generation.files().open(damage.file())) {
            copy.read(head, last[0]);
        }
        return !head.hasRemaining() && RecordFormat.storedChecksum(head, 0) != last[1];
    }

    /** A segment may be in the plan only because it was once damaged, or repeats records. */
    private static boolean isIntact(StoreDirectory store, Copy copy) throws IOException {
        return new Copy(copy.file(), "", () -> store.open(copy.file()), copy.check()).isIntact(store);
    }

    private static void verifyWithoutDigest(StoreDirectory directory, Manifest manifest, Damage damage, long end)
            throws IOException {
        try (ReadableFile file = directory.open(damage.file())) {
            SegmentIdentity.header(file, damage.segment());
        }
        Salvage salvage = new Salvage(directory, manifest.sequenceCeiling(), damage.segment(), end);
        salvage.walk(record -> {});
        if (!salvage.lost().isEmpty()) {
            throw new CorruptionException(damage.file(), salvage.lost().get(0).from(), "a record", "none");
        }
    }

    static @Nullable ByteBuffer header(StoreDirectory directory, String name) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            return FileHeader.read(file, SegmentHeader.MAGIC, SegmentHeader.VERSION);
        } catch (CorruptionException | NoSuchFileException e) {
            return null;
        }
    }

    /** Opens the store's file with these ranges taken from the copy, which must have them. */
    private static ReadableFile patched(
            StoreDirectory store, StoreDirectory backup, String name, List<Damage.Range> ranges) throws IOException {
        long end = ranges.stream().mapToLong(Damage.Range::to).max().orElseThrow();
        ReadableFile copy = backup.open(name);
        try {
            if (copy.length() < end) {
                throw new CorruptionException(name, copy.length(), end + " bytes", "a shorter file");
            }
            long length;
            try (ReadableFile own = store.open(name)) {
                length = Math.max(own.length(), end);
            }
            ReadableFile own = store.open(name);
            FileView.Source source = (target, position) -> {
                int count = target.remaining();
                ByteBuffer bytes = target.slice();
                own.read(bytes, position);
                for (Damage.Range range : ranges) {
                    long from = Math.max(range.from(), position);
                    long to = Math.min(range.to(), position + count);
                    if (from < to) {
                        copy.read(bytes.clear().slice((int) (from - position), (int) (to - from)), from);
                    }
                }
                target.position(target.limit());
                return count;
            };
            return new FileView(name, length, source, () -> {
                try (copy) {
                    own.close();
                }
            });
        } catch (IOException | RuntimeException e) {
            copy.close();
            throw e;
        }
    }

    /**
     * For a store without a MANIFEST, returns the segments of its newest backup that it lacks, although no merge can
     * have replaced them, and those of which it can read no record or lacks the end. They are not verified yet.
     */
    static List<Copy> ofAbsent(StoreDirectory store, RepairPlan plan, Iterable<Generation> generations)
            throws IOException {
        SegmentDiscovery files = SegmentDiscovery.of(store).withNewestList();
        for (Generation generation : generations) {
            Manifest manifest = generation.manifest();
            if (manifest != null
                    && !generation.isLater()
                    && (Generation.isOf(plan.manifest(), manifest) || isNamedByHint(manifest, plan, files))
                    && !new BackupHistory(store, plan, manifest).isFork()
                    && !hasOtherHeader(store, generation, manifest)) {
                List<Copy> copies = new ArrayList<>();
                SequenceSet own = new SequenceSet();
                if (files.merged() == null) {
                    plan.walk(store, file -> record -> own.add(record.sequence()));
                }
                for (ListedSegment listed : manifest.segments()) {
                    String name = SegmentNames.segment(listed.id());
                    if (store.exists(name)
                            ? hasNoRecords(name, plan.rebuild()) || isCutShort(listed, files, plan)
                            : isNeeded(listed, plan, files.merged()) && !hasAny(own, generation, listed)) {
                        Copy.Content content = () -> generation.files().open(name);
                        copies.add(new Copy(
                                name,
                                generation.name(),
                                content,
                                directory -> SegmentVerifier.scan(directory, listed, record -> {})));
                    }
                }
                return List.copyOf(copies);
            }
        }
        return List.of();
    }

    /** A restored store that has lost all segments that it wrote passes for its source. Its hints still have its id. */
    private static boolean isNamedByHint(Manifest backup, RepairPlan plan, SegmentDiscovery files) {
        return backup.knows(plan.manifest().storeId())
                && files.hintedOnly().values().stream().anyMatch(store -> Generation.isOf(store, backup));
    }

    private static boolean hasOtherHeader(StoreDirectory store, Generation generation, Manifest manifest)
            throws IOException {
        for (ListedSegment listed : manifest.segments()) {
            String name = SegmentNames.segment(listed.id());
            ByteBuffer own = header(store, name);
            ByteBuffer other = own == null ? null : header(generation.files(), name);
            if (other != null && !other.equals(own)) {
                return true;
            }
        }
        return false;
    }

    /** One that was cut off after its header looks unused. */
    private static boolean hasNoRecords(String name, @Nullable Rebuild rebuild) {
        return rebuild != null
                && (rebuild.unreadable().contains(name)
                        || rebuild.leftovers().contains(new Rebuild.Leftover(name, Rebuild.Leftover.NO_RECORDS)));
    }

    /** Nothing else shows that a merge's output was cut between two records, if its hint is gone too. */
    private static boolean isCutShort(ListedSegment saved, SegmentDiscovery files, RepairPlan plan) {
        FoundSegment found = files.segments().get(saved.id());
        return found != null
                && found.isOutput()
                && plan.damages().stream().noneMatch(damage -> damage.segment().id() == saved.id())
                && plan.manifest()
                        .segment(saved.id())
                        .filter(own -> own.length() < saved.length())
                        .isPresent();
    }

    private static boolean isNeeded(ListedSegment absent, RepairPlan plan, @Nullable Manifest merged) {
        if (plan.damages().stream().anyMatch(damage -> damage.segment().id() == absent.id())) {
            return false; // its digest is known, and this copy has another
        }
        return merged == null
                || merged.segment(absent.id()).isPresent()
                || absent.minSequence() > ManifestEditor.lastKnownSequence(merged);
    }

    /** Without {@code MERGED}, only a copied record shows that a segment was merged. An output's range does not. */
    private static boolean hasAny(SequenceSet own, Generation generation, ListedSegment absent) throws IOException {
        boolean[] found = {false};
        if (own.size() > 0 && generation.files().exists(SegmentNames.segment(absent.id()))) {
            new Salvage(generation.files(), absent.maxSequence(), absent, absent.length())
                    .walk(record -> found[0] |= own.contains(record.sequence()));
        }
        return found[0];
    }
}
