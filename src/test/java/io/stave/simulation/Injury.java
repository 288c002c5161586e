package io.stave.simulation;

import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.KeyUniverse.Span;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Damages the files of a closed store, and knows which keys the damaged bytes held. A repair may lose no others. */
final class Injury {

    /** A record as it was before the damage. It applies to the keys from {@code first} to before {@code end}. */
    private record Stored(
            RecordKind kind, int offset, int length, long sequence, boolean continues, int first, int end) {}

    private final Simulation run;
    private final SimulatedDirectory files;
    private final Map<String, List<Stored>> segments = new TreeMap<>();
    private final BitSet held = new BitSet();
    private final BitSet afterCut = new BitSet();

    /** The segment that it has damaged or deleted, and its intact content. */
    @Nullable
    String segment;

    byte[] original = {};

    Injury(Simulation run, SimulatedDirectory files, Dice dice) {
        this.run = run;
        this.files = files;
        Disks.list(files, ".seg").forEach(name -> segments.put(name, records(name)));
        boolean losesManifest = dice.oneIn(2) && segments.size() > 1; // or nothing may show that this was a store
        List<String> blobs = Disks.list(files, ".blob");
        if (!blobs.isEmpty() && dice.oneIn(5)) {
            deleteBlob(dice.among(blobs));
        } else if (!segments.isEmpty() && !dice.oneIn(4)) {
            damageSegment(losesManifest, dice);
        }
        if (losesManifest && dice.oneIn(2)) {
            delete(ManifestFile.NAME);
        } else if (losesManifest) {
            run.repairs.flip(files, ManifestFile.NAME, dice);
        }
    }

    /** Whether the damaged record or the deleted file applies to this key. */
    boolean held(int key) {
        return held.get(key);
    }

    /** Whether a record from the damaged batch on does. Those go if the log is cut there. */
    boolean follows(int key) {
        return afterCut.get(key);
    }

    private void deleteBlob(String blob) {
        long id = Long.parseLong(blob.substring(0, blob.indexOf('.')), 16);
        segments.forEach((name, records) -> {
            ByteBuffer content = content(name);
            for (Stored record : records) {
                int at = record.offset;
                if (record.kind == RecordKind.BLOB
                        && content.getLong(at + RecordFormat.headLength(content, at)) == id) {
                    held.set(record.first, record.end);
                }
            }
        });
        delete(blob);
    }

    private void damageSegment(boolean losesManifest, Dice dice) {
        String name = List.copyOf(segments.keySet()).get(segments.size() - dice.upTo(segments.size()));
        String hint = name.replace(".seg", ".hint");
        segment = name;
        original = Disks.read(files, name);
        if (dice.oneIn(4)) {
            delete(hint);
        }
        // Nothing can show that the end of the log is missing, unless a hint or the MANIFEST describes it.
        if (dice.oneIn(5)
                && !Disks.list(files, hint).isEmpty()
                && !(losesManifest && run.repairs.hasDamagedCache(hint))) {
            segments.get(name).forEach(record -> held.set(record.first, record.end));
            cutAt(name, 0);
            delete(name);
        } else {
            flipInRecord(name, dice);
        }
    }

    /** Each kind of record is equally likely, since the rare ones are short. The header counts as one. */
    private void flipInRecord(String name, Dice dice) {
        List<Stored> records = segments.get(name);
        Map<RecordKind, List<Stored>> byKind = new TreeMap<>();
        byKind.put(
                RecordKind.INVALID, List.of(new Stored(RecordKind.INVALID, 0, SegmentHeader.LENGTH, 0, false, 0, 0)));
        records.forEach(record ->
                byKind.computeIfAbsent(record.kind, kind -> new ArrayList<>()).add(record));
        Stored victim = dice.among(dice.among(List.copyOf(byKind.values())));
        held.set(victim.first, victim.end);
        int index = Math.max(0, records.indexOf(victim));
        while (index > 0 && records.get(index - 1).continues) {
            index--;
        }
        cutAt(name, index);
        int offset = victim.offset + dice.below(victim.length);
        run.log("flip byte " + offset + " of " + name + ", in " + victim);
        files.flip(name, offset);
    }

    private void cutAt(String name, int index) {
        List<Stored> records = segments.get(name);
        long before = records.subList(0, index).stream()
                .mapToLong(Stored::sequence)
                .max()
                .orElse(0);
        long from = records.subList(index, records.size()).stream()
                .mapToLong(Stored::sequence)
                .filter(sequence -> sequence > 0)
                .min()
                .orElse(before + 1);
        segments.values().stream()
                .flatMap(List::stream)
                .filter(record -> record.sequence >= from)
                .forEach(record -> afterCut.set(record.first, record.end));
    }

    private ByteBuffer content(String name) {
        return ByteBuffer.wrap(Disks.read(files, name)).order(ByteOrder.LITTLE_ENDIAN);
    }

    private List<Stored> records(String name) {
        ByteBuffer content = content(name);
        List<Stored> records = new ArrayList<>();
        int at = SegmentHeader.LENGTH;
        while (at + RecordFormat.HEADER_LENGTH <= content.limit()
                && RecordFormat.hasValidHeader(content, at)
                && at + RecordFormat.claimedLength(content, at) <= content.limit()) {
            RecordKind kind = RecordFormat.kind(content, at);
            int length = (int) RecordFormat.claimedLength(content, at);
            Span keys = keysOf(content, at, kind);
            long sequence = kind.scope() == RecordKind.Scope.SEGMENT ? 0 : RecordFormat.sequence(content, at);
            boolean continues = (RecordFormat.flags(content, at) & RecordFormat.CONTINUES) != 0;
            records.add(new Stored(
                    kind, at, length, sequence, continues, keys.first(), Math.max(keys.first(), keys.end())));
            at += length;
        }
        return records;
    }

    private Span keysOf(ByteBuffer content, int at, RecordKind kind) {
        if (kind == RecordKind.DROP) {
            Drop drop = Drop.decode(content, at, 0, at);
            return run.keys.between(drop.range().from(), drop.range().to());
        }
        int from = RecordFormat.keyPosition(content, at);
        byte[] key = Arrays.copyOfRange(content.array(), from, from + RecordFormat.keyLength(content, at));
        return run.keys.between(key, kind.scope() == RecordKind.Scope.KEY ? Arrays.copyOf(key, key.length + 1) : key);
    }

    private void delete(String name) {
        run.log("delete " + name);
        Disks.delete(files, name);
    }
}
