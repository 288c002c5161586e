package io.stave.cli.inspect;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintHeader;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Inspects one hint, applying the same checks as recovery and merges. */
final class HintInspector {

    private final SegmentFiles files;
    private final List<Anomaly> anomalies = new ArrayList<>();
    private final RecordStats.Counter entries = new RecordStats.Counter();
    private boolean entriesComplete;

    HintInspector(SegmentFiles files) {
        this.files = files;
    }

    /** Also reports a listed segment that is missing. */
    HintInspector requireSegment() throws IOException {
        ListedSegment listed = files.listed();
        if (listed != null && !files.directory().exists(files.segment())) {
            anomalies.add(Anomaly.missing(files.directory(), listed));
        }
        return this;
    }

    /** Reads the hint. {@code share} is passed through to the result. */
    HintFindings find(HintFindings.@Nullable SegmentUsage share) throws IOException {
        ListedSegment listed = files.listed();
        if (listed != null && (!listed.isSealed() || !files.directory().exists(files.hint()))) {
            anomalies.add(Anomaly.noHint(files, listed));
            return findings(false, false, false, share);
        }
        boolean trusted = verifies(true, Anomaly.RECOVERY_SCANS_SEGMENT, () -> {
            try (HintReader hint = files.openHint()) {
                hint.read(entries::add);
            }
        });
        entriesComplete = trusted || readUntilDamage();
        boolean filterTrusted = verifies(trusted, Anomaly.RECOVERY_WITHOUT_FILTER, () -> {
            try (HintReader hint = files.openHint()) {
                KeyFilter unused = hint.filter();
            }
        });
        boolean indexTrusted = verifies(trusted, Anomaly.RECOVERY_WITHOUT_INDEX, () -> {
            try (SortedHint hint = SortedHint.open(files.openHint(), files.directory())) {
                if (hint != null) {
                    hint.verify();
                }
            }
        });
        return findings(trusted, filterTrusted, indexTrusted, share);
    }

    private interface Part {
        void read() throws BadHintException;
    }

    /** Returns whether a part of the hint is readable. If it is not and {@code tell} is set, records an anomaly. */
    private boolean verifies(boolean tell, String recovery, Part part) {
        try {
            part.read();
            return true;
        } catch (BadHintException e) {
            if (tell) {
                anomalies.add(Anomaly.hint(files, e, recovery));
            }
            return false;
        }
    }

    /** Reads the entries up to the damage, going by the hint's own header. Returns whether it reached the end. */
    private boolean readUntilDamage() {
        HintHeader header = header();
        ListedSegment listed = files.listed();
        if (header == null || (listed != null && header.segmentId() != listed.id())) {
            return false;
        }
        try (HintReader hint = HintReader.openStandalone(files.directory(), files.hint())) {
            HintWalk walk = hint.walk(0);
            for (HintCursor entry = walk.next(); entry != null; entry = walk.next()) {
                entries.add(entry);
            }
            return true;
        } catch (BadHintException e) {
            return false; // already reported
        }
    }

    private @Nullable HintHeader header() {
        try {
            return HintHeader.read(files.directory(), files.hint());
        } catch (BadHintException e) {
            return null;
        }
    }

    private HintFindings findings(
            boolean trusted, boolean filterTrusted, boolean indexTrusted, HintFindings.@Nullable SegmentUsage share)
            throws IOException {
        HintHeader header = header();
        RecordStats read = entries.ofHint();
        return new HintFindings(
                files.hint(),
                files.directory().path().resolve(files.hint()).toString(),
                length(),
                segment(header),
                trusted,
                filterTrusted,
                indexTrusted,
                header,
                entriesComplete || read.count() > 0 ? read : null,
                entriesComplete,
                share,
                List.copyOf(anomalies));
    }

    private HintFindings.SegmentRef segment(@Nullable HintHeader header) {
        ListedSegment listed = files.listed();
        if (listed != null) {
            return HintFindings.SegmentRef.of(listed);
        }
        return header == null
                ? HintFindings.SegmentRef.unknown(0, null)
                : HintFindings.SegmentRef.unknown(header.segmentId(), SegmentNames.segment(header.segmentId()));
    }

    private long length() throws IOException {
        try (ReadableFile hint = files.directory().open(files.hint())) {
            return hint.length();
        } catch (NoSuchFileException e) {
            return 0;
        }
    }
}
