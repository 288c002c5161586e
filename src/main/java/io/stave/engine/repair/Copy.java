package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.io.FileCopy;
import io.stave.engine.io.FileInUseException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;

/**
 * An intact copy of a damaged or missing segment or blob, which a repair puts in its place.
 *
 * @param generation the name of the backup that has it
 */
public record Copy(String file, String generation, Content content, Check check) {

    /** Opens the bytes. */
    public interface Content {
        ReadableFile open() throws IOException;
    }

    /** Throws {@link CorruptionException} unless a directory has the file intact. */
    public interface Check {
        void verify(StoreDirectory directory) throws IOException;
    }

    boolean isIntact(StoreDirectory store) throws IOException {
        try {
            verify(store, content);
            return true;
        } catch (CorruptionException | NoSuchFileException e) {
            return false;
        }
    }

    private void verify(StoreDirectory store, Content bytes) throws IOException {
        MendedFiles trial = new MendedFiles(store);
        trial.replace(new Copy(file, generation, bytes, check));
        check.verify(trial);
    }

    String temporaryName() {
        return file + ".tmp";
    }

    /** Replaces the store's file once what was written has been verified. Does not fsync the directory. */
    void install(StoreDirectory store) throws IOException {
        String temporary = temporaryName();
        store.delete(temporary);
        try (ReadableFile from = content.open()) {
            FileCopy.write(from, store, temporary, piece -> {});
        }
        verify(store, () -> store.open(temporary));
        FileInUseException.retry(() -> store.rename(temporary, file));
    }
}
