package io.stave.engine.enumeration;

import io.stave.engine.io.StoreDirectory;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/** A disk that ignores fsync for the directory or for selected files. A store on it loses acknowledged writes. */
final class LyingDisk {

    private LyingDisk() {}

    /** Ignores fsyncs of the files with matching names. */
    static UnaryOperator<StoreDirectory> ignoringFileSyncs(Predicate<String> files) {
        return disk -> InterceptingDirectory.before(disk, (what, file) -> !what.equals("force") || !files.test(file));
    }

    /** Ignores directory fsyncs. */
    static UnaryOperator<StoreDirectory> ignoringDirectorySyncs() {
        return disk -> InterceptingDirectory.before(disk, (what, file) -> !what.equals("forceNames"));
    }
}
