package io.stave.cli.inspect;

import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

/**
 * Base class for commands that inspect one segment or its hint.
 *
 * @param <F> the result type
 */
abstract class SingleSegmentCommand<F extends Record & HasAnomalies> extends ReportingCommand<F> {

    @Parameters(index = "1", arity = "0..1", paramLabel = "SEGMENT", description = SEGMENT)
    private @Nullable String segment;

    SingleSegmentCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected final F find(ProgressReporter progress) throws IOException {
        String name = segmentName(segment);
        Path file = standaloneFile(segment);
        if (file == null && name != null && !needsManifest()) {
            file = ManifestFallback.of(store()).standalone(name, false, terminal);
        }
        if (file != null) {
            progress.begin("reading " + file);
            return SegmentFiles.inspectStandalone(file, alone -> find(alone, progress));
        }

        try (StoreView view = StoreView.open(store())) {
            if (name == null) {
                throw usage("no segment given; the MANIFEST lists "
                        + view.manifest().segments().size() + "; 'stave info' shows them");
            }
            ListedSegment listed = view.segment(name);
            progress.begin("reading " + SegmentNames.segment(listed.id()));
            return view.find(listed, files -> find(files, progress));
        }
    }

    /** Whether the command is pointless without the segment's MANIFEST entry. */
    boolean needsManifest() {
        return true;
    }

    /** Inspects the segment or its hint. */
    abstract F find(SegmentFiles files, ProgressReporter progress) throws IOException;
}
