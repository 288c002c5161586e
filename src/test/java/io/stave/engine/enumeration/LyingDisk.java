package io.stave.engine.enumeration;

import io.stave.engine.io.StoreDirectory;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/** A disk that ignores fsync for the directory or for selected files. A store on it loses acknowledged writes. */
final class LyingDisk {

    private LyingDisk() {}

    /** Lies about these files, by their names. */
    static UnaryOperator<StoreDirectory> aboutFiles(Predicate<String> files) {
        return disk -> InterceptingDirectory.before(disk, (what, file) -> !what.equals("force") || !files.test(file));
    }

    /** Lies about the names. */
    static UnaryOperator<StoreDirectory> aboutNames() {
        return disk -> InterceptingDirectory.before(disk, (what, file) -> !what.equals("forceNames"));
    }
}
