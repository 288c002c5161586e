package io.stave.simulation;

import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/** A copy of a {@link SideStore} or of its checkpoint, and exactly which of its records have been destroyed. */
final class DamagedFiles {

    /** {@code blob} is the name of the file with its value, or empty. */
    record Stored(String file, SegmentRecord record, boolean compressed, String blob) {

        long sequence() {
            return record.sequence();
        }

        RecordKind kind() {
            return record.kind();
        }

        long segmentId() {
            return SegmentNames.parse(file).orElseThrow();
        }

        /** Flips its last byte. A second call restores it. */
        void damageIn(SimulatedDirectory files) {
            files.flip(file, end() - 1);
        }

        /** Flips all its bytes. */
        void destroyIn(SimulatedDirectory files) {
            IntStream.range(record.offset(), end()).forEach(offset -> files.flip(file, offset));
        }

        boolean appliesTo(int key) {
            return record.first() <= key && key < record.end();
        }

        int end() {
            return record.offset() + record.length();
        }
    }

    final SimulatedDirectory files;

    /** As it was before the damage. */
    final Manifest manifest;

    /** The records of the listed segments before the damage. */
    final NavigableMap<String, List<Stored>> segments = new TreeMap<>();

    /** The destroyed records of each damaged or deleted segment. */
    final Map<String, List<Stored>> lost = new TreeMap<>();

    final Set<String> lostHeaders = new TreeSet<>();
    final Set<String> lostBlobs = new TreeSet<>();
    boolean lostManifest;

    /** Whether a backup returns a segment that the store itself has written, and with it the store's id. */
    boolean regainsId;

    private final Simulation run;
    private final Dice dice;

    DamagedFiles(Simulation run, Dice dice, SideStore side, SimulatedDirectory intact) {
        this.run = run;
        this.dice = dice;
        this.files = intact.afterCrash(CrashState.everything());
        this.manifest = Disks.manifest(files);
        for (ListedSegment listed : manifest.segments()) {
            String name = SegmentNames.segment(listed.id());
            segments.put(name, parse(side, files, name));
        }
    }

    static List<Stored> parse(SideStore side, SimulatedDirectory files, String name) {
        ByteBuffer content = SegmentRecord.content(files, name);
        List<Stored> records = new ArrayList<>();
        for (SegmentRecord record : side.records(files, name)) {
            int at = record.offset();
            String blob = record.kind() == RecordKind.BLOB
                    ? BlobNames.blob(content.getLong(at + RecordFormat.headLength(content, at)))
                    : "";
            records.add(
                    new Stored(name, record, (RecordFormat.flags(content, at) & RecordFormat.COMPRESSED) != 0, blob));
        }
        return records;
    }

    static String hint(String segment) {
        return segment.replace(".seg", ".hint");
    }

    ListedSegment listed(String segment) {
        return manifest.segment(SegmentNames.parse(segment).orElseThrow()).orElseThrow();
    }

    Stream<Stored> all() {
        return segments.values().stream().flatMap(List::stream);
    }

    Stream<Stored> allLost() {
        return lost.values().stream().flatMap(List::stream);
    }

    boolean isLost(Stored record) {
        return lost.getOrDefault(record.file, List.of()).contains(record);
    }

    /** Whether a hint names the records of this segment. */
    boolean isNamed(String segment) {
        return files.has(hint(segment))
                && (lostManifest ? isAttributed(segment) : listed(segment).isSealed());
    }

    /** Without the MANIFEST, the hint of a missing segment counts only if another file shows that its store is this. */
    private boolean isAttributed(String segment) {
        return files.has(segment)
                || isWriterKnown(segment)
                || (regainsId && isOwn(segment))
                || manifest.origins().isEmpty();
    }

    /** False if it was inherited through a restore. */
    boolean isOwn(String segment) {
        return listed(segment).storeId().equals(manifest.storeId());
    }

    private boolean isWriterKnown(String segment) {
        StoreId writer = listed(segment).storeId();
        Predicate<String> isOfWriter = name -> {
            ByteBuffer header = SegmentRecord.content(files, name);
            return header.limit() >= FileHeader.LENGTH
                    && FileHeader.storeId(header).equals(writer)
                    && (name.endsWith(".seg") || hasIntactHeader(header)); // only records can confirm a damaged one
        };
        return (files.has("MERGED") && manifest.storeId().equals(writer))
                || Stream.of(".seg", ".blob")
                        .flatMap(kind -> Disks.list(files, kind).stream())
                        .anyMatch(isOfWriter);
    }

    private static boolean hasIntactHeader(ByteBuffer file) {
        int end = FileHeader.LENGTH - Integer.BYTES;
        CRC32C checksum = new CRC32C();
        checksum.update(file.slice(0, end));
        return (int) checksum.getValue() == file.getInt(end);
    }

    /** Whether damage in this segment can look like a torn write, at which the log ends. */
    boolean mayBeCut(String segment) {
        return lostManifest ? !files.has(hint(segment)) : !listed(segment).isSealed();
    }

    boolean hasBlob(String name) {
        return files.has(name) && !lostBlobs.contains(name);
    }

    // ---- damage

    /** The segments that hold more than markers. */
    List<String> withData() {
        return segments.keySet().stream()
                .filter(name -> segments.get(name).stream().anyMatch(record -> record.sequence() > 0))
                .toList();
    }

    void delete(String name) {
        if (files.has(name)) {
            run.log("delete " + name);
            Disks.delete(files, name);
        }
    }

    void loseManifest() {
        lostManifest = true;
        if (dice.oneIn(2)) {
            delete("MANIFEST");
        } else {
            run.repairs.flip(files, "MANIFEST", dice);
        }
    }

    void damageBlob() {
        List<String> blobs = Disks.list(files, ".blob");
        if (!blobs.isEmpty()) {
            String name = dice.among(blobs);
            lostBlobs.add(name);
            if (dice.oneIn(2)) {
                delete(name);
            } else {
                run.repairs.flip(files, name, dice);
            }
        }
    }

    /** In any of the ways in which disks and operators do. */
    void damageSegment(String name) {
        List<Stored> records = segments.get(name);
        int end = records.get(records.size() - 1).end();
        Stored victim = anyKind(records);
        int from = victim.record.offset() + dice.below(victim.record.length());
        lost.put(name, new ArrayList<>());
        switch (listed(name).isSealed() ? dice.below(9) : 3 + dice.below(6)) {
            case 0 -> {
                delete(name);
                lose(name, 0, end);
            }
            case 1 -> {
                run.log("truncate " + name + " at byte " + from);
                files.damage(name, Arrays.copyOf(Disks.read(files, name), from));
                lose(name, from, end);
            }
            case 2 -> overwrite(name, 0, dice.of(end, from));
            case 3 -> overwrite(name, dice.below(SegmentHeader.LENGTH), SegmentHeader.LENGTH);
            case 4 -> overwrite(name, from, Math.min(end, from + dice.upTo(1000)));
            default -> overwrite(name, from, from + 1);
        }
        if (records.get(0).kind() == RecordKind.DICTIONARY && files.has(name) && dice.oneIn(3)) {
            Stored copy = dice.of(records.get(0), records.get(records.size() - 1));
            if (!isLost(copy)) {
                overwrite(name, copy.end() - 1, copy.end());
            }
        }
    }

    /** Checksums depend on the store id. If no file has that any more, the records are as good as overwritten. */
    void destroyUnverifiable() {
        for (String name : List.copyOf(lostHeaders)) {
            if (lostManifest && files.has(name) && !files.has(hint(name)) && !isWriterKnown(name)) {
                overwrite(name, 0, Disks.read(files, name).length);
            }
        }
    }

    /** Each kind of record is equally likely in half of the cases, since the rare ones are short. */
    private Stored anyKind(List<Stored> records) {
        RecordKind kind =
                dice.among(records.stream().map(Stored::kind).distinct().toList());
        return dice.among(
                dice.oneIn(2)
                        ? records
                        : records.stream().filter(one -> one.kind() == kind).toList());
    }

    private void overwrite(String name, int from, int to) {
        run.log("overwrite bytes " + from + " to " + to + " of " + name);
        byte[] content = Disks.read(files, name);
        for (int i = from; i < to; i++) {
            content[i] ^= (byte) (1 + dice.below(255));
        }
        files.damage(name, content);
        lose(name, from, to);
    }

    private void lose(String name, int from, int to) {
        if (from < SegmentHeader.LENGTH) {
            lostHeaders.add(name);
        }
        lose(name, record -> record.record.offset() < to && record.end() > from);
        if (lost.get(name).stream()
                        .filter(record -> record.kind() == RecordKind.DICTIONARY)
                        .count()
                == 2) {
            lose(name, Stored::compressed);
        }
    }

    private void lose(String name, Predicate<Stored> hit) {
        lost.put(name, segments.get(name).stream().filter(hit.or(this::isLost)).toList());
    }
}
