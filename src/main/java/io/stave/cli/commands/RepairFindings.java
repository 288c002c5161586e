package io.stave.cli.commands;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.ReportingCommand;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.RepairPlan;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of a repair or a dry run.
 *
 * @param store the store directory
 * @param done whether the repair was performed
 * @param segments the damaged segments
 * @param keys the number of keys after the repair; null if none was performed
 * @param manifest null unless the MANIFEST is rebuilt
 * @param hints the damaged hints of intact segments
 * @param tables the unusable tables of the keydir image
 * @param unconfirmed the keys that are kept, but may have been deleted
 * @param blobs the keys that are deleted because their blob is missing or damaged, each with the name of that file
 * @param lostKeys the number of keys whose newest value is known to be lost
 * @param mayHaveHeldDrops the segments whose lost bytes may have held a drop, so that its keys may be back
 * @param restored what is taken from backups
 * @param missingBytes the disk space to free before the repair; 0 except in a dry run
 */
public record RepairFindings(
        String store,
        boolean done,
        List<Segment> segments,
        @Nullable Long keys,
        @Nullable RebuiltManifest manifest,
        List<String> hints,
        List<String> tables,
        List<ReportedKey> unconfirmed,
        List<ReportedKey> blobs,
        long lostKeys,
        List<String> mayHaveHeldDrops,
        List<Restored> restored,
        long missingBytes,
        int exitCode)
        implements ReportingCommand.HasExitCode {

    /**
     * A segment or blob of a backup.
     *
     * @param records the number of records that are taken from it; null if it makes the store's file whole
     */
    public record Restored(
            String backup, String file, @Nullable Long records) {}

    /** {@code keys} is null if nothing was changed. */
    public static RepairFindings of(Path store, RepairPlan plan, @Nullable Long keys, ByteEncoding form, int exitCode) {
        return of(store, plan, keys, form, 0, exitCode);
    }

    static RepairFindings of(
            Path store, RepairPlan plan, @Nullable Long keys, ByteEncoding form, long missingBytes, int exitCode) {
        List<Restored> restored = new ArrayList<>();
        plan.copies().forEach(copy -> restored.add(new Restored(copy.generation(), copy.file(), null)));
        List<Segment> segments = new ArrayList<>();
        for (Damage damage : plan.damages()) {
            Generation backup = damage.backup();
            if (backup == null) {
                segments.add(segment(damage, plan, form));
            } else {
                restored.add(new Restored(backup.name(), damage.file(), damage.kept()));
            }
        }
        return new RepairFindings(
                store.toString(),
                keys != null,
                segments,
                keys,
                RebuiltManifest.of(plan, form),
                plan.hints().stream()
                        .map(segment -> HintFile.name(segment.id()))
                        .toList(),
                plan.tables(),
                ReportedKey.of(plan.unconfirmed(), form),
                ReportedKey.of(plan.losses().blobs(), form),
                plan.losses().keys(),
                plan.mayHaveHeldDrops(),
                restored,
                missingBytes,
                exitCode);
    }

    private static Segment segment(Damage damage, RepairPlan plan, ByteEncoding form) {
        List<Damage.LostRecord> records = damage.records();
        return new Segment(
                damage.file(),
                damage.reason(),
                damage.kept(),
                damage.lost(),
                damage.cut(),
                records == null
                        ? null
                        : records.stream()
                                .filter(record -> !plan.wasDropped(record))
                                .map(record -> new Key(
                                        form.show(record.key()),
                                        record.version(),
                                        record.offset(),
                                        record.tombstone(),
                                        plan.losses().versions().contains(record.version())))
                                .toList());
    }

    boolean isEmpty() {
        return segments.isEmpty()
                && manifest == null
                && hints.isEmpty()
                && tables.isEmpty()
                && blobs.isEmpty()
                && restored.isEmpty();
    }

    /**
     * A damaged segment.
     *
     * @param file the file name
     * @param reason a description of the damage
     * @param kept the number of records salvaged
     * @param lost the byte ranges that fail verification
     * @param cut the torn tail, which was never known to be durable and which opening the store would also truncate;
     *     null if there is none
     * @param records the records in the lost ranges according to the hint, except for dropped puts; null if no hint
     *     lists them
     */
    public record Segment(
            String file,
            String reason,
            long kept,
            List<Damage.Range> lost,
            Damage.@Nullable Range cut,
            @Nullable List<Key> records) {}

    /**
     * A record in a lost range.
     *
     * @param lost whether it was the value of its key. The repair recreates tombstones, and a later write may have
     *     replaced a put
     */
    public record Key(String key, long version, long offset, boolean tombstone, boolean lost) {}
}
