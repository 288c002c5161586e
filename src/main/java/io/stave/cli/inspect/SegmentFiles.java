package io.stave.cli.inspect;

import io.stave.cli.common.StorePaths;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A segment and its hint, or a standalone segment or hint file such as a copy from another machine.
 *
 * @param listed the segment's MANIFEST entry; null for a standalone file
 * @param segment the segment's file name
 * @param hint the hint's file name; for a standalone file, both names are that file's
 */
record SegmentFiles(StoreDirectory directory, @Nullable ListedSegment listed, String segment, String hint) {

    /**
     * A function that inspects the files.
     *
     * @param <R> the result type
     */
    @FunctionalInterface
    interface Inspector<R> {
        R inspect(SegmentFiles files) throws IOException;
    }

    SegmentFiles(StoreDirectory directory, ListedSegment listed) {
        this(directory, listed, SegmentNames.segment(listed.id()), HintFile.name(listed.id()));
    }

    /** Inspects a file that is not part of a store. */
    static <R> R inspectStandalone(Path file, Inspector<R> look) throws IOException {
        String name = String.valueOf(file.getFileName());
        try (StoreDirectory directory = ReadOnlyDirectory.open(StorePaths.directoryOf(file))) {
            return look.inspect(new SegmentFiles(directory, null, name, name));
        }
    }

    /** Opens the hint. Within a store, validates it against its segment as recovery does. */
    HintReader openHint() throws BadHintException {
        return listed == null
                ? HintReader.openStandalone(directory, hint)
                : HintReader.open(directory, listed.storeId(), listed.id(), listed.length(), listed.digest());
    }
}
