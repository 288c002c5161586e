package io.stave.engine.io;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An open file that is opened again by its name where a {@code FileChannel} is needed, which an interrupt may close:
 * for mappings and transfers. If another file has got the name meanwhile, that is noticed.
 */
final class NamedFile {

    private final HeldDirectory directory;
    private final String name;
    private final @Nullable Object key;

    /** The file that has this name now. */
    NamedFile(HeldDirectory directory, String name) throws IOException {
        this.directory = directory;
        this.name = name;
        this.key = directory.fileKey(name);
    }

    /** For messages. */
    Path path() {
        return directory.path().resolve(name);
    }

    /** Opens the file once more, by its name. */
    FileChannel open(Set<? extends OpenOption> options) throws IOException {
        return directory.use(name, file -> FileChannel.open(file, options));
    }

    /** Whether the file system identifies files independently of their names. Java on Windows does not. */
    boolean hasKey() {
        return key != null;
    }

    /** Opens whichever file has the name now. */
    PositionalChannel openCurrent() throws IOException {
        return directory.use(name, file -> PositionalChannel.open(path(), file, StandardOpenOption.READ));
    }

    /** The failure to report if the name now belongs to another file. */
    NoSuchFileException replaced() {
        return new NoSuchFileException(path().toString(), null, "another file has got this name since it was opened");
    }

    /** Whether the file still has its name, as far as the file system can tell files apart. */
    boolean known() throws IOException {
        return key != null && key.equals(directory.fileKey(name));
    }

    /**
     * Extends the file without writing a byte; returns whether that was possible. A write at the end would do too, but
     * would take a page.
     */
    boolean lengthen(long length) throws IOException {
        if (!known()) {
            return false;
        }
        return directory.use(name, file -> {
            try (RandomAccessFile again = new RandomAccessFile(file.toFile(), "rw")) {
                again.setLength(length);
                return true;
            }
        });
    }

    /**
     * Maps a part of the file. An interrupt closes a channel that is mapping: then it is done again with another, and
     * the flag is restored at the end (I13).
     */
    Mapping map(MapMode mode, long position, long length) throws IOException {
        boolean interrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    return mapOnce(mode, position, length);
                } catch (ClosedByInterruptException e) {
                    interrupted |= Thread.interrupted();
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private Mapping mapOnce(MapMode mode, long position, long length) throws IOException {
        Set<OpenOption> options = mode == MapMode.READ_ONLY
                ? Set.of(StandardOpenOption.READ)
                : Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE);
        try (FileChannel fresh = open(options)) {
            if (key != null && !known()) {
                throw replaced();
            }
            return Mapper.BEST.map(fresh, mode, position, length);
        } catch (ClosedByInterruptException e) {
            throw e;
        } catch (IOException e) {
            throw FileErrors.named(path(), e);
        }
    }
}
