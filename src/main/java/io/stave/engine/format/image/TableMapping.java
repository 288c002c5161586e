package io.stave.engine.format.image;

import io.stave.engine.io.ColdReader;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The file of one table, which is mapped on first use. Thread-safe, and takes no lock (I11). */
final class TableMapping {

    private static final int MAX_ATTEMPTS = 5;

    private final StoreDirectory directory;
    private final String name;
    private final AtomicReference<@Nullable Mapping> mapping = new AtomicReference<>();

    TableMapping(StoreDirectory directory, String name) {
        this.directory = directory;
        this.name = name;
    }

    /** Returns the mapping of the file that had this name at the first call. */
    Mapping get() throws IOException {
        Mapping known = mapping.get();
        if (known != null) {
            return known;
        }
        Mapping created = map();
        Mapping winner = mapping.compareAndExchange(null, created);
        if (winner == null) {
            return created;
        }
        created.release();
        return winner;
    }

    /** Retries, because mapping fails if the writer replaces the file after it was opened. */
    private Mapping map() throws IOException {
        for (int attempt = 1; ; attempt++) {
            try (ReadableFile file = directory.open(name)) {
                return file.map(Math.min(file.length(), StoreDirectory.MAX_MAPPING));
            } catch (IOException e) {
                if (attempt == MAX_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    /** Opens the file without mapping it, or the mapping if there is one. */
    ReadableFile open(ColdReader cold) throws IOException {
        Mapping known = mapping.get();
        return known == null ? directory.open(name) : new MappedFile(name, known, cold);
    }

    /** Unmaps the file, which no thread may read from now on. Idempotent. */
    void release() {
        Mapping known = mapping.get();
        if (known != null) {
            known.release();
        }
    }
}
