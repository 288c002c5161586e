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
 * A segment and its hint, or one of the two that lies in no store, like a copy from another machine.
 *
 * @param listed what the MANIFEST says of the segment; null if the file lies in no store
 * @param segment the name of the segment's file
 * @param hint the name of the hint; of a file that lies in no store both names are its own
 */
record SegmentFiles(StoreDirectory directory, @Nullable ListedSegment listed, String segment, String hint) {

    /**
     * A look at them.
     *
     * @param <R> what it finds out
     */
    @FunctionalInterface
    interface Look<R> {
        R at(SegmentFiles files) throws IOException;
    }

    SegmentFiles(StoreDirectory directory, ListedSegment listed) {
        this(directory, listed, SegmentNames.segment(listed.id()), HintFile.name(listed.id()));
    }

    /** Looks at a file that lies in no store. */
    static <R> R alone(Path file, Look<R> look) throws IOException {
        String name = String.valueOf(file.getFileName());
        try (StoreDirectory directory = ReadOnlyDirectory.open(StorePaths.directoryOf(file))) {
            return look.at(new SegmentFiles(directory, null, name, name));
        }
    }

    /** Opens the hint, as an open of the store does if it lies in one. */
    HintReader openHint() throws BadHintException {
        return listed == null
                ? HintReader.openAlone(directory, hint)
                : HintReader.open(directory, listed.storeId(), listed.id(), listed.length(), listed.digest());
    }
}
