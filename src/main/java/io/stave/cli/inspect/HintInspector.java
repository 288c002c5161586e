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

/** Looks into one hint, and judges it as an open does, and as a merge does. */
final class HintInspector {

    private final SegmentFiles files;
    private final List<Anomaly> anomalies = new ArrayList<>();
    private final Records.Counter entries = new Records.Counter();
    private boolean entriesComplete;

    HintInspector(SegmentFiles files) {
        this.files = files;
    }

    /** Reads it; the share is for others to find out. */
    HintFindings find(HintFindings.@Nullable Share share) throws IOException {
        ListedSegment listed = files.listed();
        if (listed != null && (!listed.isSealed() || !files.directory().exists(files.hint()))) {
            anomalies.add(Anomaly.noHint(files, listed));
            return findings(false, false, false, share);
        }
        boolean trusted = verifies(true, Anomaly.SCANS, () -> {
            try (HintReader hint = files.openHint()) {
                hint.read(entries::add);
            }
        });
        entriesComplete = trusted || readWhatCanBe();
        boolean filterTrusted = verifies(trusted, Anomaly.NEEDS_NO_FILTER, () -> {
            try (HintReader hint = files.openHint()) {
                KeyFilter unused = hint.filter();
            }
        });
        boolean indexTrusted = verifies(trusted, Anomaly.NEEDS_NO_INDEX, () -> {
            try (SortedHint hint = SortedHint.open(files::openHint, true)) {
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

    /** Whether a part of the hint can be read; if not, it is told what that means for an open, if it is to be told. */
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
    private boolean readWhatCanBe() {
        HintHeader header = header();
        ListedSegment listed = files.listed();
        if (header == null || (listed != null && header.segmentId() != listed.id())) {
            return false;
        }
        try (HintReader hint = HintReader.openAlone(files.directory(), files.hint())) {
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
            boolean trusted, boolean filterTrusted, boolean indexTrusted, HintFindings.@Nullable Share share)
            throws IOException {
        HintHeader header = header();
        Records read = entries.ofHint();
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
