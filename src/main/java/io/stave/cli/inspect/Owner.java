package io.stave.cli.inspect;

import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/** Who has a store open for writing: the lock tells whether anybody has, the file OWNER who that is. */
public final class Owner {

    private Owner() {}

    /**
     * Whether a process has the store open for writing. One that was killed has not, though its files OWNER and STATS
     * are still there.
     */
    public static boolean isThere(Path store) throws IOException {
        try (StoreDirectory directory = ReadOnlyDirectory.open(store)) {
            return directory.isLocked("LOCK");
        }
    }

    /** Returns the writer, or null if there is none, or it does not say who it is. */
    public static StoreFindings.@Nullable Writer of(Path store) {
        try (Reader reader = Files.newBufferedReader(store.resolve("OWNER"))) {
            Properties owner = new Properties();
            owner.load(reader);
            long pid = Long.parseLong(owner.getProperty("pid", ""));
            return isThere(store)
                    ? new StoreFindings.Writer(pid, owner.getProperty("host", "?"), owner.getProperty("since", "?"))
                    : null;
        } catch (IOException | IllegalArgumentException e) {
            return null;
        }
    }
}
