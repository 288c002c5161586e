package io.stave.cli.inspect;

import io.stave.cli.common.Json.OmitIfNull;
import io.stave.cli.inspect.RecordHistogram.Bucket;
import io.stave.cli.terminal.Bars;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Statistics on the records of a segment, or on the entries of its hint (the newest record of each key).
 *
 * @param count the number of puts, tombstones and blobs
 * @param blobs the number of records that refer to a blob
 * @param drops the number of records that begin a drop; null if there are none, as in every hint
 * @param dropEnds the number of those that end one; likewise
 * @param inBatches the number of records followed by more of their batch; segments only
 * @param recordLengths hints only
 * @param valueLengths segments only; excludes tombstones
 */
public record RecordStats(
        long count,
        long puts,
        long tombstones,
        long blobs,
        long expiring,
        @OmitIfNull @Nullable Long drops,
        @OmitIfNull @Nullable Long dropEnds,
        @OmitIfNull @Nullable Long inBatches,
        long minVersion,
        long maxVersion,
        List<Bucket> keyLengths,
        @OmitIfNull @Nullable List<Bucket> recordLengths,
        @OmitIfNull @Nullable List<Bucket> valueLengths) {

    private static final int BAR_WIDTH = 40;

    /** Prints the counts. If damage cut the reading short, the total is unknown. */
    void show(String name, boolean complete, ReportPrinter printer) {
        if (!complete) {
            printer.line(name, "unknown" + (count == 0 ? "" : "; " + Units.count(count) + " are readable"));
            return;
        }
        long all = count + (drops == null ? 0 : drops) + (dropEnds == null ? 0 : dropEnds);
        printer.line(
                name,
                Units.count(all) + ": " + Units.counted(puts, "put") + ", " + Units.counted(tombstones, "tombstone")
                        + (blobs == 0 ? "" : ", " + Units.counted(blobs, "blob"))
                        + (drops == null ? "" : ", " + Units.counted(drops, "drop"))
                        + (dropEnds == null
                                ? ""
                                : ", " + Units.counted(dropEnds, "end") + (dropEnds == 1 ? " of a drop" : " of drops"))
                        + (expiring == 0 ? "" : "; " + Units.count(expiring) + " with an expiry")
                        + (inBatches == null || inBatches == 0
                                ? ""
                                : "; " + Units.count(inBatches) + " followed by more of their batch"));
        if (all > 0) {
            printer.line("versions", Units.count(minVersion) + " to " + Units.count(maxVersion));
        }
    }

    /** Prints the live share of the segment, and the length histograms. */
    void showUsage(HintFindings.@Nullable SegmentUsage share, HintFindings.SegmentRef segment, ReportPrinter printer) {
        Style style = printer.style();
        if (share == null) {
            String why = segment.isUnknown() ? "the file is not in a store" : "the store cannot be opened";
            printer.line("live share", style.dim("unknown: " + why));
        } else {
            long dead = share.deadBytes() + share.tombstoneBytes();
            long all = share.liveBytes() + dead;
            printer.line(
                    "live share",
                    Bars.parts(share.liveBytes(), dead, Math.max(1, all), BAR_WIDTH, style) + " "
                            + Units.percent(share.liveBytes(), all));
            printer.line(
                    "",
                    Units.bytes(share.liveBytes()) + " live, " + Units.bytes(share.deadBytes()) + " garbage, "
                            + Units.bytes(share.tombstoneBytes()) + " tombstones");
        }
        RecordHistogram.show("key lengths", keyLengths, printer);
        RecordHistogram.show("record lengths", recordLengths, printer);
        RecordHistogram.show("value lengths", valueLengths, printer);
    }

    /** Accumulates the statistics, one record at a time. */
    static final class Counter {
        private final RecordHistogram keyLengths = RecordHistogram.ofLengths();
        private final RecordHistogram recordLengths = RecordHistogram.ofLengths();
        private final RecordHistogram valueLengths = RecordHistogram.ofLengths();
        private long count;
        private long tombstones;
        private long blobs;
        private long expiring;
        private long drops;
        private long dropEnds;
        private long inBatches;
        private long minVersion = Long.MAX_VALUE;
        private long maxVersion;

        void add(KeyEntry entry) {
            add(entry.kind(), entry.hasExpiry(), entry.sequence(), entry.keyLength(), entry.length());
        }

        void add(RecordCursor record) {
            add(record.kind(), record.hasExpiry(), record.sequence(), record.keyLength(), record.length());
            inBatches += (record.flags() & RecordFormat.CONTINUES) != 0 ? 1 : 0;
            if (record.isPut()) {
                valueLengths.add(record.valueLength(), record.length());
            }
        }

        void addDrop(RecordCursor record) {
            drops += record.kind() == RecordKind.DROP ? 1 : 0;
            dropEnds += record.kind() == RecordKind.DROP_END ? 1 : 0;
            minVersion = Math.min(minVersion, record.sequence());
            maxVersion = Math.max(maxVersion, record.sequence());
        }

        private void add(RecordKind kind, boolean expires, long version, int keyLength, int length) {
            count++;
            tombstones += kind == RecordKind.TOMBSTONE ? 1 : 0;
            blobs += kind == RecordKind.BLOB ? 1 : 0;
            expiring += expires ? 1 : 0;
            minVersion = Math.min(minVersion, version);
            maxVersion = Math.max(maxVersion, version);
            keyLengths.add(keyLength, length);
            recordLengths.add(length, length);
        }

        long maxVersion() {
            return maxVersion;
        }

        RecordStats ofHint() {
            return records(null, recordLengths.buckets(), null);
        }

        RecordStats ofSegment() {
            return records(inBatches, null, valueLengths.buckets());
        }

        private RecordStats records(
                @Nullable Long batches, @Nullable List<Bucket> ofRecords, @Nullable List<Bucket> ofValues) {
            return new RecordStats(
                    count,
                    count - tombstones - blobs,
                    tombstones,
                    blobs,
                    expiring,
                    drops == 0 ? null : drops,
                    dropEnds == 0 ? null : dropEnds,
                    batches,
                    maxVersion == 0 ? 0 : minVersion,
                    maxVersion,
                    keyLengths.buckets(),
                    ofRecords,
                    ofValues);
        }
    }
}
