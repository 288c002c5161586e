package io.stave.cli.inspect;

import io.stave.cli.common.Inspection;
import io.stave.cli.common.StorePaths;
import io.stave.cli.inspect.Verification.HintState;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.hint.HintFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

/** A command that verifies the segments of a store or their hints, all of them or those of one segment. */
abstract class PartVerifyCommand extends Inspection<Verification> {

    @Parameters(index = "1..*", paramLabel = "SEGMENT", description = Target.MORE)
    private List<String> more = new ArrayList<>();

    private final boolean segments;

    /** Verifies either segments or hints. */
    PartVerifyCommand(Terminal terminal, boolean segments) {
        super(terminal);
        this.segments = segments;
    }

    @Override
    protected final Verification find(Progress progress) throws IOException {
        List<Verification> parts = new ArrayList<>();
        List<Path> directories = new ArrayList<>();
        for (Target target : Target.resolve(path(), more, segments ? ".seg" : HintFile.SUFFIX)) {
            parts.add(verify(target, progress));
            directories.add(target.standalone() ? StorePaths.directoryOf(target.path()) : target.path());
        }
        return parts.size() == 1 ? parts.get(0) : Verification.combine(parts, directories);
    }

    private Verification verify(Target target, Progress progress) throws IOException {
        progress.begin("verifying " + target.path());
        if (target.standalone()) {
            return SegmentFiles.alone(target.path(), file -> segments ? verifySegment(file) : verifyHint(file));
        }
        try (StoreView view = StoreView.open(target.path())) {
            return new StoreCheck(view, segments, !segments, progress).run(target.segment());
        }
    }

    private static Verification verifySegment(SegmentFiles file) throws IOException {
        SegmentFindings found = SegmentInspector.inspect(file, record -> {}, null);
        boolean sound = found.anomalies().isEmpty();
        return verification(
                file,
                found.segment(),
                found.verifiedTo(),
                sound ? found.records().count() : null,
                sound,
                null,
                found);
    }

    private static Verification verifyHint(SegmentFiles file) throws IOException {
        HintFindings found = new HintInspector(file).find(null);
        HintState state = found.isSound() ? HintState.NOT_COMPARED : HintState.REJECTED;
        return verification(file, found.segment(), found.length(), found.entryCount(), null, state, found);
    }

    private static Verification verification(
            SegmentFiles file,
            HintFindings.SegmentRef segment,
            long length,
            @Nullable Long records,
            @Nullable Boolean verified,
            @Nullable HintState hint,
            HasAnomalies found) {
        Verification.Checked checked = new Verification.Checked(
                segment.id(), file.segment(), segment.state(), length, records, verified, hint);
        String path = file.directory().path().resolve(file.segment()).toString();
        return new Verification(path, 0, List.of(checked), null, null, found.anomalies());
    }

    @Override
    protected void show(Verification found, ReportPrinter printer) {
        found.show(printer);
    }
}
