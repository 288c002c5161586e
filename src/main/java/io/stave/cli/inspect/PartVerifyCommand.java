package io.stave.cli.inspect;

import io.stave.cli.common.ReportingCommand;
import io.stave.cli.common.StorePaths;
import io.stave.cli.inspect.VerifyResult.HintState;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.hint.HintFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

/** Base class of {@code segment verify} and {@code hint verify}. */
abstract class PartVerifyCommand extends ReportingCommand<VerifyResult> {

    @Parameters(index = "1..*", paramLabel = "SEGMENT", description = InspectionTarget.SEGMENTS_DESCRIPTION)
    private List<String> more = new ArrayList<>();

    private final boolean segments;

    /** Verifies either segments or hints. */
    PartVerifyCommand(Terminal terminal, boolean segments) {
        super(terminal);
        this.segments = segments;
    }

    @Override
    protected final VerifyResult find(ProgressReporter progress) throws IOException {
        List<VerifyResult> parts = new ArrayList<>();
        List<Path> directories = new ArrayList<>();
        for (InspectionTarget target : InspectionTarget.resolve(path(), more, segments ? ".seg" : HintFile.SUFFIX)) {
            parts.add(verify(target, progress));
            directories.add(target.standalone() ? StorePaths.directoryOf(target.path()) : target.path());
        }
        return parts.size() == 1 ? parts.get(0) : VerifyResult.combine(parts, directories);
    }

    private VerifyResult verify(InspectionTarget target, ProgressReporter progress) throws IOException {
        progress.begin("verifying " + target.path());
        if (target.standalone()) {
            return SegmentFiles.inspectStandalone(
                    target.path(), file -> segments ? verifySegment(file) : verifyHint(file));
        }
        try (StoreView view = StoreView.open(target.path())) {
            return new StoreCheck(view, segments, !segments, progress).run(target.segment());
        }
    }

    private static VerifyResult verifySegment(SegmentFiles file) throws IOException {
        SegmentFindings found = SegmentInspector.inspect(file, record -> {}, null);
        boolean sound = found.anomalies().isEmpty();
        return verification(
                file,
                found.segment(),
                sound ? found.verifiedTo() : found.fileLength(),
                sound ? found.records().count() : null,
                sound,
                null,
                found);
    }

    private static VerifyResult verifyHint(SegmentFiles file) throws IOException {
        HintFindings found = new HintInspector(file).find(null);
        HintState state = found.isValid() ? HintState.NOT_COMPARED : HintState.REJECTED;
        return verification(file, found.segment(), found.length(), found.entryCount(), null, state, found);
    }

    private static VerifyResult verification(
            SegmentFiles file,
            HintFindings.SegmentRef segment,
            long length,
            @Nullable Long records,
            @Nullable Boolean verified,
            @Nullable HintState hint,
            HasAnomalies found) {
        VerifyResult.SegmentResult checked = new VerifyResult.SegmentResult(
                segment.id(), file.segment(), segment.state(), length, records, verified, hint, null);
        String path = file.directory().path().resolve(file.segment()).toString();
        return new VerifyResult(path, 0, List.of(checked), null, null, null, found.anomalies());
    }

    @Override
    protected void show(VerifyResult found, ReportPrinter printer) {
        found.show(printer);
    }
}
