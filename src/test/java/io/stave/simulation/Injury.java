package io.stave.simulation;

import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Damages the files of a closed store, and knows which keys the damaged bytes held. A repair may lose no others. */
final class Injury {

    private final Simulation run;
    private final SimulatedDirectory files;
    private final Map<String, List<SegmentRecord>> segments = new TreeMap<>();
    private final boolean losesManifest;
    private final String cache;
    private boolean losesSegment;
    private boolean staleManifest;
    private boolean mayHaveLostDrop;
    private boolean looksTorn;
    private final BitSet held = new BitSet();
    private final BitSet afterCut = new BitSet();

    /** The intact content of the segments that it has damaged or deleted. */
    final Map<String, byte[]> originals = new TreeMap<>();

    /** The first byte that it has changed in each segment that is still there. */
    final Map<String, Integer> offsets = new TreeMap<>();

    Injury(Simulation run, SimulatedDirectory files, Dice dice) {
        this.run = run;
        this.files = files;
        Disks.list(files, ".seg").forEach(name -> segments.put(name, SegmentRecord.list(run.keys, files, name)));
        this.losesManifest = dice.oneIn(2) && segments.size() > 1; // or nothing may show that this was a store
        this.cache = dice.oneIn(3) ? run.repairs.damageHintOrTable(files, dice) : "";
        List<String> blobs = Disks.list(files, ".blob");
        if (!blobs.isEmpty() && dice.oneIn(5)) {
            damageBlob(dice.among(blobs), dice);
        } else if (!segments.isEmpty() && !dice.oneIn(4)) {
            damageSegment(dice);
            if (dice.oneIn(4)) {
                damageSegment(dice);
            }
        }
        if (losesManifest && dice.oneIn(2)) {
            delete(ManifestFile.NAME);
        } else if (losesManifest) {
            run.repairs.flip(files, ManifestFile.NAME, dice);
        }
    }

    /** Whether it has left all segments intact. */
    boolean isEmpty() {
        return originals.isEmpty();
    }

    /** The hint or table that it has damaged too, or nothing. */
    String cache() {
        return cache;
    }

    /** Whether a damaged table cannot be rebuilt, since this segment is damaged and has no hint. */
    boolean blocksTable(String segment) {
        return cache.endsWith(".table") && touches(segment) && !files.has(DamagedFiles.hint(segment));
    }

    boolean touches(String name) {
        return originals.containsKey(name);
    }

    /** An operator copies an earlier MANIFEST over the present one. */
    void putBackManifest(byte[] earlier) {
        run.log("put an earlier MANIFEST back");
        files.damage(ManifestFile.NAME, earlier);
        staleManifest = true;
        mayHaveLostDrop = true;
    }

    boolean hasStaleManifest() {
        return staleManifest;
    }

    boolean hasLostSegment() {
        return losesSegment;
    }

    boolean hasLostHeader() {
        return offsets.values().stream().anyMatch(offset -> offset < SegmentHeader.LENGTH);
    }

    boolean hasLostManifest() {
        return losesManifest;
    }

    /** False if a hint shows that the lost bytes were the record of a key. */
    boolean mayHaveLostDrop() {
        return mayHaveLostDrop;
    }

    /** Whether no sync marker follows the damage in an unsealed segment, so that it passes for a torn write. */
    boolean looksTorn() {
        return looksTorn;
    }

    /** Whether the damaged record or the deleted file applies to this key. */
    boolean held(int key) {
        return held.get(key);
    }

    /** Whether a segment had a tombstone of this key. */
    boolean hadTombstone(String segment, int key) {
        return segments.getOrDefault(segment, List.of()).stream()
                .anyMatch(record -> record.kind() == RecordKind.TOMBSTONE && record.hasKeys() && record.first() == key);
    }

    /** Whether a record from the damaged batch on applies to this key. Those go if the log is cut there. */
    boolean follows(int key) {
        return afterCut.get(key);
    }

    private void damageBlob(String blob, Dice dice) {
        long id = Long.parseLong(blob.substring(0, blob.indexOf('.')), 16);
        segments.forEach((name, records) -> {
            ByteBuffer content = SegmentRecord.content(files, name);
            for (SegmentRecord record : records) {
                int at = record.offset();
                if (record.kind() == RecordKind.BLOB
                        && content.getLong(at + RecordFormat.headLength(content, at)) == id) {
                    held.set(record.first(), record.end());
                }
            }
        });
        // A repair leaves a damaged blob alone once it has expired, and the clock may be set back.
        if (dice.oneIn(2) || run.configuration.expiringPercent() > 0) {
            delete(blob);
        } else {
            run.repairs.flip(files, blob, dice);
        }
    }

    private void damageSegment(Dice dice) {
        String name = List.copyOf(segments.keySet()).get(segments.size() - dice.upTo(segments.size()));
        String hint = name.replace(".seg", ".hint");
        if (touches(name)) {
            return;
        }
        run.repairs.injuredSegments.add(name);
        originals.put(name, Disks.read(files, name));
        if (dice.oneIn(4)) {
            delete(hint);
        }
        // A repair ignores the hint of an unsealed segment.
        mayHaveLostDrop = mayHaveLostDrop
                || losesManifest
                || Disks.list(files, hint).isEmpty()
                || run.repairs.hasDamagedCache(hint)
                || !Disks.isSealed(files, name);
        // Nothing can show that the end of the log is missing, unless a hint or the MANIFEST describes it.
        if (dice.oneIn(5)
                && !Disks.list(files, hint).isEmpty()
                && !(losesManifest && run.repairs.hasDamagedCache(hint))) {
            segments.get(name).forEach(record -> held.set(record.first(), record.end()));
            cutAt(name, 0);
            mayHaveLostDrop = true;
            losesSegment = true;
            delete(name);
        } else if (dice.oneIn(4) && isDescribed(hint) && !segments.get(name).isEmpty()) {
            loseRange(name, dice);
        } else {
            flipInRecord(name, dice);
        }
    }

    private boolean isDescribed(String hint) {
        return !Disks.list(files, hint).isEmpty() && !run.repairs.hasDamagedCache(hint);
    }

    /** Overwrites several records, as a bad sector does, or truncates the file among them. */
    private void loseRange(String name, Dice dice) {
        List<SegmentRecord> records = segments.get(name);
        SegmentRecord first = dice.among(records);
        byte[] content = Disks.read(files, name);
        int from = first.offset() + dice.below(first.length());
        boolean truncates = dice.oneIn(2);
        int to = truncates ? content.length : Math.min(content.length, from + dice.upTo(2_000));
        for (int i = from; i < to; i++) {
            content[i] ^= (byte) (1 + dice.below(255));
        }
        run.log((truncates ? "truncate " : "overwrite up to byte " + to + " of ") + name + " from byte " + from);
        files.damage(name, truncates ? Arrays.copyOf(content, from) : content);
        records.stream()
                .filter(record -> record.offset() < to && record.offset() + record.length() > from)
                .forEach(this::lose);
        cutFrom(name, first);
        offsets.put(name, from);
    }

    private void lose(SegmentRecord record) {
        held.set(record.first(), record.end());
        mayHaveLostDrop |= record.kind().scope() != RecordKind.Scope.KEY;
    }

    /** Notes what goes if the log is cut before the batch of this record. */
    private void cutFrom(String name, SegmentRecord record) {
        List<SegmentRecord> records = segments.get(name);
        int index = Math.max(0, records.indexOf(record));
        while (index > 0 && records.get(index - 1).continues()) {
            index--;
        }
        cutAt(name, index);
    }

    /** Each kind of record is equally likely, since the rare ones are short. The header counts as one. */
    private void flipInRecord(String name, Dice dice) {
        List<SegmentRecord> records = segments.get(name);
        Map<RecordKind, List<SegmentRecord>> byKind = new TreeMap<>();
        byKind.put(
                RecordKind.INVALID,
                List.of(new SegmentRecord(RecordKind.INVALID, 0, SegmentHeader.LENGTH, 0, false, 0, 0)));
        records.forEach(record ->
                byKind.computeIfAbsent(record.kind(), kind -> new ArrayList<>()).add(record));
        SegmentRecord victim = dice.among(dice.among(List.copyOf(byKind.values())));
        lose(victim);
        cutFrom(name, victim);
        looksTorn |= !Disks.isSealed(files, name)
                && records.stream()
                        .noneMatch(later -> later.kind() == RecordKind.SYNC_MARKER && later.offset() > victim.offset());
        int offset = victim.offset() + dice.below(victim.length());
        run.log("flip byte " + offset + " of " + name + ", in " + victim);
        files.flip(name, offset);
        offsets.put(name, offset);
    }

    private void cutAt(String name, int index) {
        List<SegmentRecord> records = segments.get(name);
        long before = records.subList(0, index).stream()
                .mapToLong(SegmentRecord::sequence)
                .max()
                .orElse(0);
        long from = records.subList(index, records.size()).stream()
                .mapToLong(SegmentRecord::sequence)
                .filter(sequence -> sequence > 0)
                .min()
                .orElse(before + 1);
        segments.values().stream()
                .flatMap(List::stream)
                .filter(record -> record.sequence() >= from)
                .forEach(record -> afterCut.set(record.first(), record.end()));
    }

    private void delete(String name) {
        run.log("delete " + name);
        Disks.delete(files, name);
    }
}
