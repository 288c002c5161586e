package io.stave.cli.inspect;

import io.stave.cli.common.Inspection;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.Terminal;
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
}
