package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The keys whose newest value is known to be lost.
 *
 * @param versions those of their lost values, including those of {@code blobs} and the undecided keys of a
 *     {@link Rebuild}
 * @param blobs the intact records whose blob is missing or damaged, each with the name of that file and offset 0
 * @param references those blobs
 */
public record Losses(Set<Long> versions, List<KeyRecord> blobs, List<BlobReference> references) {

    static final Losses NONE = new Losses(Set.of(), List.of(), List.of());

    /**
     * Verifies the blobs. Reads all records again if a value is lost, since only a newer record shows that nothing
     * needs it.
     */
    static Losses find(StoreDirectory directory, RepairPlan plan, Set<ListedSegment> withoutBlobs) throws IOException {
        DoubtfulPuts missing = lostPuts(plan);
        plan.undecided().forEach(missing::add);
        long now = Platform.now().toEpochMilli();
        Set<BlobReference> intact = new HashSet<>();
        Map<Long, BlobReference> blobs = new HashMap<>();
        plan.walk(directory, withoutBlobs, file -> record -> {
            // The blob of an expired value is deleted before its record.
            if (record.kind() == RecordKind.BLOB && (!record.hasExpiry() || record.expiry() > now)) {
                BlobReference blob = BlobReference.decode(record.value(), file, record.offset());
                if (intact.contains(blob) || isIntact(directory, blob)) {
                    intact.add(blob);
                } else {
                    blobs.put(record.sequence(), blob);
                    missing.add(new KeyRecord(blob.file(), 0, record.sequence(), record.key()));
                }
            }
        });
        plan.undecided().forEach(put -> blobs.remove(put.version())); // the repair deletes these keys itself
        List<KeyRecord> lost = missing.newest(directory, plan);
        List<KeyRecord> puts =
                lost.stream().filter(put -> blobs.containsKey(put.version())).toList();
        return new Losses(
                lost.stream().map(KeyRecord::version).collect(Collectors.toUnmodifiableSet()),
                puts,
                puts.stream()
                        .map(put -> Objects.requireNonNull(blobs.get(put.version())))
                        .toList());
    }

    /** The number of those keys. */
    public long keys() {
        return versions.size();
    }

    /** Returns the lost puts that hints name, and that no newer record replaces. */
    static List<KeyRecord> livePuts(StoreDirectory directory, RepairPlan plan) throws IOException {
        return lostPuts(plan).newest(directory, plan);
    }

    private static DoubtfulPuts lostPuts(RepairPlan plan) {
        DoubtfulPuts puts = new DoubtfulPuts();
        for (Damage damage : plan.damages()) {
            if (damage.records() != null) {
                damage.records().stream()
                        .filter(lost -> !lost.tombstone())
                        .forEach(lost ->
                                puts.add(new KeyRecord(damage.file(), lost.offset(), lost.version(), lost.key())));
            }
        }
        return puts;
    }

    private static boolean isIntact(StoreDirectory directory, BlobReference blob) throws IOException {
        try {
            if (directory.exists(blob.file())) { // most that are missing are dead, and an exception takes longer
                BlobFile.verify(directory, blob, () -> {});
                return true;
            }
            return false;
        } catch (CorruptionException e) {
            return false;
        }
    }

    /** Returns what remains if the blobs of these names are replaced. */
    Losses without(Predicate<String> replaced) {
        List<KeyRecord> left =
                blobs.stream().filter(put -> !replaced.test(put.file())).toList();
        Set<Long> stillLost = new HashSet<>(versions);
        blobs.stream().filter(put -> replaced.test(put.file())).forEach(put -> stillLost.remove(put.version()));
        return new Losses(
                Set.copyOf(stillLost),
                left,
                references.stream().filter(blob -> !replaced.test(blob.file())).toList());
    }
}
