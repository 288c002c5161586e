package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.Json.OmitIfNull;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.agrona.collections.IntHashSet;
import org.jspecify.annotations.Nullable;

/**
 * The keys that damage to a hint or to its segment affects, as named by whichever of the two is intact.
 *
 * @param recordsDamaged whether their records are damaged, rather than just their hint entries
 * @param keys the first of them, in the order of the segment
 * @param unverified true if no hint lists the key, so that it was read from the damaged record; otherwise null
 */
public record AffectedKeys(
        boolean recordsDamaged,
        long count,
        List<String> keys,
        @OmitIfNull @Nullable Boolean unverified) {

    private static final int MAX_KEYS = 1000;
    private static final int MAX_ROWS = 10;
    private static final int MAX_KEY_WIDTH = 100;

    private static final class KeyCollector {
        private final List<String> keys = new ArrayList<>();
        private long count;

        void add(byte[] key) {
            if (count++ < MAX_KEYS) {
                keys.add(ByteEncoding.AUTO.show(key));
            }
        }

        @Nullable
        AffectedKeys result(boolean recordsDamaged) {
            return count == 0 ? null : new AffectedKeys(recordsDamaged, count, List.copyOf(keys), null);
        }
    }

    /** The keys that no intact block of the hint lists; null if there are none, or the segment is damaged too. */
    static @Nullable AffectedKeys ofDamagedHint(SegmentFiles files, ReadableFile segment, Manifest manifest)
            throws IOException {
        IntHashSet listed = new IntHashSet();
        try (HintReader hint = files.openHint()) {
            hint.salvage(entry -> listed.add((int) entry.offset()));
        } catch (BadHintException e) {
            // Without its header, the hint lists nothing.
        }
        KeyCollector affected = new KeyCollector();
        SegmentWalk walk = new SegmentWalk();
        try (NewestRecords newest = new NewestRecords(files.directory(), manifest)) {
            seek(walk, files, segment, SegmentHeader.LENGTH);
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                newest.offer(record.key(), record.sequence(), false, 0, record.offset(), record.length());
            }
            seek(walk, files, segment, SegmentHeader.LENGTH);
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                if (!listed.contains((int) record.offset()) && newest.isNewest(record.key(), 0, record.offset())) {
                    affected.add(record.key());
                }
            }
            return affected.result(false);
        } catch (CorruptionException e) {
            return null;
        }
    }

    /** The keys whose hint entry points to a damaged record; null if there are none, or the hint is damaged too. */
    static @Nullable AffectedKeys ofDamagedSegment(SegmentFiles files, ReadableFile segment) throws IOException {
        KeyCollector affected = new KeyCollector();
        SegmentWalk walk = new SegmentWalk();
        seek(walk, files, segment, SegmentHeader.LENGTH);
        try (HintReader hint = files.openHint()) {
            HintWalk entries = hint.walk(0);
            for (HintCursor entry = entries.next(); entry != null; entry = entries.next()) {
                if (!reaches(walk, entry.offset())) {
                    seek(walk, files, segment, entry.offset()); // the damage may be in an earlier record
                    if (!reaches(walk, entry.offset())) {
                        affected.add(entry.key());
                    }
                }
            }
            return affected.result(true);
        } catch (BadHintException e) {
            return null;
        }
    }

    /**
     * The key of the first damaged record of a segment without a usable hint. Returns null unless the record's lengths
     * lead to an intact record or to the end, which shows that they are not what is damaged.
     */
    static @Nullable AffectedKeys ofFirstDamagedRecord(SegmentFiles files, ReadableFile segment, SegmentFindings found)
            throws IOException {
        long offset = found.anomalies().get(found.anomalies().size() - 1).offset();
        ByteBuffer head = ByteBuffer.allocate(RecordFormat.length(RecordFormat.MAX_KEY, 0, true))
                .order(ByteOrder.LITTLE_ENDIAN);
        int unused = segment.read(head, offset);
        int keyLength = RecordFormat.keyLength(head, 0);
        int valueLength = RecordFormat.valueLength(head, 0);
        long next = offset + RecordFormat.claimedLength(head, 0);
        if (offset < SegmentHeader.LENGTH || keyLength == 0 || valueLength < 0 || next > found.synced()) {
            return null;
        }
        ListedSegment listed = Objects.requireNonNull(files.listed());
        SegmentWalk walk = new SegmentWalk();
        walk.open(segment, listed.storeId(), listed.id(), next, found.synced());
        if (next < found.synced() && !reaches(walk, next) && walk.offset() == next) {
            return null;
        }
        int keyAt = RecordFormat.keyPosition(head, 0);
        byte[] key = Arrays.copyOfRange(head.array(), keyAt, keyAt + keyLength);
        return new AffectedKeys(true, 1, List.of(ByteEncoding.AUTO.show(key)), true);
    }

    /** All keys of the hint; null if there are none, or the hint is missing or damaged too. */
    static @Nullable AffectedKeys ofMissingSegment(SegmentFiles files) {
        KeyCollector affected = new KeyCollector();
        try (HintReader hint = files.openHint()) {
            HintWalk entries = hint.walk(0);
            for (HintCursor entry = entries.next(); entry != null; entry = entries.next()) {
                affected.add(entry.key());
            }
            return affected.result(true);
        } catch (BadHintException e) {
            return null;
        }
    }

    private static void seek(SegmentWalk walk, SegmentFiles files, ReadableFile segment, long offset) {
        ListedSegment listed = Objects.requireNonNull(files.listed());
        walk.open(segment, listed.storeId(), listed.id(), offset, listed.length());
    }

    /** Whether all records up to and including the one at {@code offset} are intact. */
    private static boolean reaches(SegmentWalk walk, long offset) throws IOException {
        try {
            RecordCursor record = walk.next();
            while (record != null && record.offset() < offset) {
                record = walk.next();
            }
            return record != null;
        } catch (CorruptionException e) {
            return false;
        }
    }

    void show(String segment, ReportPrinter printer) {
        printer.heading(Units.counted(count, "key")
                + (recordsDamaged ? " with a damaged record in " : " with a damaged hint entry, but intact in ")
                + Text.safe(segment));
        keys.stream()
                .limit(MAX_ROWS)
                .forEach(key ->
                        printer.line(KeySpaces.readable(key, ByteEncoding.AUTO, MAX_KEY_WIDTH, printer.style())));
        if (unverified != null) {
            printer.line(
                    printer.style()
                            .dim(
                                    "read from the record, as there is no usable hint: the key may be damaged too, and so may later records"));
        }
        if (count > MAX_ROWS) {
            printer.line(printer.style()
                    .dim("and " + Units.count(count - MAX_ROWS) + " more; --json lists up to "
                            + Units.count(MAX_KEYS)));
        }
        if (recordsDamaged) {
            printer.line(
                    printer.style()
                            .dim(
                                    "a key that has been overwritten or deleted since has lost nothing; 'stave hint find' shows its newest record"));
        }
    }
}
