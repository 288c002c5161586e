package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Compares a hint with its segment entry by entry, walking both in offset order. */
public final class HintDiff {

    private final SegmentFiles files;
    private final ListedSegment segment;
    private final Manifest manifest;
    private final ByteEncoding form;
    private final int maxDifferences;

    private final List<Difference> differences = new ArrayList<>();
    private final List<Anomaly> anomalies = new ArrayList<>();
    private long count;
    private long compared;

    /** Keeps a limited number of differences, with keys in the given encoding. */
    HintDiff(SegmentFiles files, Manifest manifest, ByteEncoding form, int max) {
        this.files = files;
        this.segment = Objects.requireNonNull(files.listed(), "a standalone hint has no segment");
        this.manifest = manifest;
        this.form = form;
        this.maxDifferences = max;
    }

    /**
     * The result of a comparison.
     *
     * @param compared the number of segment records compared
     * @param differing the total number of differences
     * @param differences the first differences, up to the limit
     * @param anomalies damage that prevented reading
     */
    public record Result(
            HintFindings.SegmentRef segment,
            long compared,
            long differing,
            List<Difference> differences,
            List<Anomaly> anomalies)
            implements HasAnomalies {

        @Override
        public int exitCode() {
            return differing > 0 ? ExitCode.CORRUPTION : HasAnomalies.super.exitCode();
        }
    }

    /**
     * A mismatch between a hint and its segment.
     *
     * @param kind the type of mismatch
     * @param offset the record's actual or claimed offset in the segment
     * @param key the key, formatted for display
     * @param hint a description of the hint's entry
     * @param segment a description of the segment's record
     */
    public record Difference(Kind kind, long offset, String key, String hint, String segment) {

        /** The types of mismatch. */
        public enum Kind {
            /** The hint lacks a key's newest record, so recovery would miss it. */
            MISSING,
            /** The hint lists a record that the segment does not contain. */
            EXTRA,
            /** The hint lists a record that is superseded within the same segment. */
            SUPERSEDED,
            /** The hint's entry and the record disagree. */
            DIFFERENT,
            /** The Bloom filter gives a false negative, so a merge could resurrect a deleted key. */
            DENIED
        }
    }

    Result compare(ReadableFile file) throws IOException {
        try (HintReader hint = files.openHint();
                NewestRecords newest = new NewestRecords(files.directory(), manifest)) {
            SegmentWalk records = records(file);
            for (RecordCursor record = records.next(); record != null; record = records.next()) {
                // Hints list tombstones too, so treat them like any other record.
                newest.offer(record.key(), record.sequence(), false, 0, record.offset(), record.length());
            }
            KeyFilter filter = filter(hint);
            HintWalk entries = hint.walk(0);
            HintCursor entry = entries.next();
            records = records(file);
            for (RecordCursor record = records.next(); record != null; record = records.next()) {
                for (; entry != null && entry.offset() < record.offset(); entry = entries.next()) {
                    addExtra(entry);
                }
                boolean listed = entry != null && entry.offset() == record.offset();
                compare(record, newest, listed ? entry : null, filter);
                entry = listed ? entries.next() : entry;
            }
            for (; entry != null; entry = entries.next()) {
                addExtra(entry);
            }
        } catch (BadHintException e) {
            anomalies.add(Anomaly.hint(files, e, Anomaly.RECOVERY_SCANS_SEGMENT));
        } catch (CorruptionException e) {
            anomalies.add(Anomaly.of(files.directory(), e, anomalies.isEmpty()));
        }
        return new Result(
                HintFindings.SegmentRef.of(segment), compared, count, List.copyOf(differences), List.copyOf(anomalies));
    }

    private SegmentWalk records(ReadableFile file) {
        SegmentWalk walk = new SegmentWalk();
        walk.open(file, segment.storeId(), segment.id(), SegmentHeader.LENGTH, segment.length());
        return walk;
    }

    private @Nullable KeyFilter filter(HintReader hint) {
        try {
            return hint.filter();
        } catch (BadHintException e) {
            anomalies.add(Anomaly.hint(files, e, Anomaly.RECOVERY_WITHOUT_FILTER));
            return null;
        }
    }

    /** Compares a record with its hint entry, if it has one. */
    private void compare(
            RecordCursor record, NewestRecords newest, @Nullable HintCursor entry, @Nullable KeyFilter filter) {
        compared++;
        byte[] key = record.key();
        boolean isNewest = newest.isNewest(key, 0, record.offset());
        if (entry == null && isNewest) {
            add(Difference.Kind.MISSING, record.offset(), key, "nothing", describe(record));
        } else if (entry != null && !isNewest) {
            add(Difference.Kind.SUPERSEDED, record.offset(), key, describe(entry), "a newer record of the key");
        } else if (entry != null && !same(entry, record)) {
            add(Difference.Kind.DIFFERENT, record.offset(), key, describe(entry), describe(record));
        }
        if (filter != null && !filter.mayContain(newest.filterFingerprint())) {
            add(Difference.Kind.DENIED, record.offset(), key, "a filter without the key", describe(record));
        }
    }

    private static boolean same(HintCursor entry, RecordCursor record) {
        return entry.kind() == record.kind()
                && entry.sequence() == record.sequence()
                && entry.length() == record.length()
                && entry.expiry() == record.expiry()
                && Arrays.equals(entry.key(), record.key());
    }

    private void addExtra(HintCursor entry) {
        add(Difference.Kind.EXTRA, entry.offset(), entry.key(), describe(entry), "no record");
    }

    private void add(Difference.Kind kind, long offset, byte[] key, String hint, String inSegment) {
        count++;
        if (differences.size() < maxDifferences) {
            differences.add(new Difference(kind, offset, form.show(key), hint, inSegment));
        }
    }

    private static String describe(HintCursor entry) {
        return describe(entry.kind(), entry.sequence(), entry.length(), entry.expiry());
    }

    private static String describe(RecordCursor record) {
        return describe(record.kind(), record.sequence(), record.length(), record.expiry());
    }

    private static String describe(RecordKind kind, long sequence, int length, long expiry) {
        return kind(kind) + ", version " + sequence + ", " + length + " bytes"
                + (expiry == RecordFormat.NO_EXPIRY ? "" : ", expires " + Instant.ofEpochMilli(expiry));
    }

    /** Returns the display name of a record kind. */
    static String kind(RecordKind kind) {
        return switch (kind) {
            case PUT -> "put";
            case TOMBSTONE -> "tombstone";
            case BLOB -> "blob";
            case DROP -> "drop";
            case DROP_END -> "drop-end";
            case SYNC_MARKER, LINK, DICTIONARY, INVALID -> "kind " + kind.code;
        };
    }
}
