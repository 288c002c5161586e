package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.StoreIOException;
import io.stave.cli.common.Inspection;
import io.stave.cli.terminal.Bars;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

/**
 * A command that looks into one segment or its hint.
 *
 * @param <F> what it finds out
 */
abstract class OneSegment<F extends Record & HasAnomalies> extends Inspection<F> {

    private static final int BAR = 40;

    @Parameters(index = "1", arity = "0..1", paramLabel = "SEGMENT", description = SEGMENT)
    private @Nullable String segment;

    OneSegment(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected final F find(Progress progress) throws IOException {
        Path file = fileAlone(segment);
        if (file != null) {
            progress.begin("reading " + file);
            return SegmentFiles.alone(file, alone -> find(alone, progress));
        }
        String name = segmentName(segment);
        try (StoreView view = StoreView.open(store())) {
            if (name == null) {
                throw usage("which segment? The MANIFEST lists "
                        + view.manifest().segments().size() + "; 'stave info' shows them");
            }
            ListedSegment listed = view.segment(name);
            progress.begin("reading " + SegmentNames.segment(listed.id()));
            return view.find(listed, files -> find(files, progress));
        }
    }

    /** Finds out about a segment or its hint. */
    abstract F find(SegmentFiles files, Progress progress) throws IOException;

    /** What the bytes of the segment are against the whole store; null if that does not open, or there is none. */
    final HintFindings.@Nullable Share share(SegmentFiles files, Progress progress) {
        ListedSegment listed = files.listed();
        if (listed == null) {
            return null;
        }
        try (ReadOnlyStave store = openReadOnly(progress)) {
            for (SegmentStats stats : store.stats().segments()) {
                if (stats.id() == listed.id()) {
                    return new HintFindings.Share(stats.liveBytes(), stats.deadBytes(), stats.tombstoneBytes());
                }
            }
            return null;
        } catch (CorruptionException | StoreIOException e) {
            return null; // then nobody can say
        }
    }

    /** Shows the records, what of them is live, and their lengths. */
    static void show(
            String name,
            Records records,
            HintFindings.@Nullable Share share,
            HintFindings.SegmentRef segment,
            ReportPrinter printer) {
        records.show(name, printer);
        Style style = printer.style();
        if (share == null) {
            String why = segment.isUnknown() ? "only the store can tell" : "the store does not open for reading";
            printer.line("live share", style.dim("unknown: " + why));
        } else {
            long dead = share.deadBytes() + share.tombstoneBytes();
            long all = share.liveBytes() + dead;
            printer.line(
                    "live share",
                    Bars.parts(share.liveBytes(), dead, Math.max(1, all), BAR, style) + " "
                            + Units.percent(share.liveBytes(), all));
            printer.line(
                    "",
                    Units.bytes(share.liveBytes()) + " live, " + Units.bytes(share.deadBytes()) + " garbage, "
                            + Units.bytes(share.tombstoneBytes()) + " tombstones");
        }
        Histogram.show("key lengths", records.keyLengths(), printer);
        Histogram.show("record lengths", records.recordLengths(), printer);
        Histogram.show("value lengths", records.valueLengths(), printer);
    }
}
