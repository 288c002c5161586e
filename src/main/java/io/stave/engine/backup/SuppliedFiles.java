package io.stave.engine.backup;

import io.stave.engine.io.ReadOnlyFiles;
import io.stave.engine.io.ReadableFile;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Presents an open file, or just the names of files, to code that reads from a directory. */
final class SuppliedFiles extends ReadOnlyFiles {

    private final Set<String> names;
    private final @Nullable ReadableFile file;

    private SuppliedFiles(Set<String> names, @Nullable ReadableFile file) {
        this.names = names;
        this.file = file;
    }

    static SuppliedFiles of(ReadableFile file) {
        return new SuppliedFiles(Set.of(file.name()), file);
    }

    static SuppliedFiles named(Set<String> names) {
        return new SuppliedFiles(names, null);
    }

    @Override
    public List<String> list() {
        return names.stream().sorted().toList();
    }

    @Override
    public boolean exists(String name) {
        return names.contains(name);
    }

    @Override
    public ReadableFile open(String name) throws NoSuchFileException {
        if (file == null || !exists(name)) {
            throw new NoSuchFileException(name);
        }
        return file;
    }

    @Override
    public Path path() {
        return Path.of("");
    }
}
