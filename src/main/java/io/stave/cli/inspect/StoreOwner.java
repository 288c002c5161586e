package io.stave.cli.inspect;

import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the process that has a store open for writing. The lock shows whether there is one, and the OWNER file
 * which one.
 */
public final class StoreOwner {

    private StoreOwner() {}

    /**
     * Returns whether a process has the store open for writing. False for a killed writer, although its OWNER and STATS
     * files remain.
     */
    public static boolean hasWriter(Path store) throws IOException {
        try (StoreDirectory directory = ReadOnlyDirectory.open(store)) {
            return directory.isLocked(StoreFiles.LOCK);
        }
    }

    /** Returns the writer, or null if there is none or it cannot be identified. */
    public static StoreFindings.@Nullable Writer of(Path store) {
        try (Reader reader = Files.newBufferedReader(store.resolve(StoreFiles.OWNER))) {
            Properties owner = new Properties();
            owner.load(reader);
            long pid = Long.parseLong(owner.getProperty("pid", ""));
            return hasWriter(store)
                    ? new StoreFindings.Writer(pid, owner.getProperty("host", "?"), owner.getProperty("since", "?"))
                    : null;
        } catch (IOException | IllegalArgumentException e) {
            return null;
        }
    }
}
