package io.stave.engine.io;

import io.stave.engine.lock.Interrupts;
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
 * Reopens an open file by name for mapping and transfers, which need an interruptible {@code FileChannel}. Detects when
 * the name has come to refer to a different file.
 */
final class NamedFile {

    private final PinnedDirectory directory;
    private final String name;
    private final @Nullable Object key;

    /** Binds to the file that currently has this name. */
    NamedFile(PinnedDirectory directory, String name) throws IOException {
        this.directory = directory;
        this.name = name;
        this.key = directory.fileKey(name);
    }

    /** The path to use in messages. */
    Path path() {
        return directory.path().resolve(name);
    }

    /** Reopens the file by name. */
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

    /** Reopens this file, or throws if it no longer has the name. */
    PositionalChannel openSame() throws IOException {
        PositionalChannel channel = openCurrent();
        try {
            if (!isSameFile()) {
                throw replaced();
            }
            return channel;
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    /** See {@link Residency#isHidden}. False if the file is gone. */
    boolean hidesResidency() {
        try {
            return directory.use(name, Residency::isHidden);
        } catch (IOException e) {
            return false;
        }
    }

    /** The failure to report if the name now belongs to another file. */
    NoSuchFileException replaced() {
        return new NoSuchFileException(path().toString(), null, "the file was replaced after it was opened");
    }

    /** Whether the name provably still refers to this file. */
    boolean isSameFile() throws IOException {
        return key != null && key.equals(directory.fileKey(name));
    }

    /**
     * Tries to extend the file without writing, since a write at the end would allocate a page. Returns whether it
     * succeeded.
     */
    boolean tryExtend(long length) throws IOException {
        if (!isSameFile()) {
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
     * Maps part of the file. If an interrupt closes the channel, retries with a new one and restores the flag
     * afterwards (I13).
     */
    Mapping map(MapMode mode, long position, long length) throws IOException {
        return Interrupts.deferDuring(() -> mapOnce(mode, position, length));
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private Mapping mapOnce(MapMode mode, long position, long length) throws IOException {
        Set<OpenOption> options = mode == MapMode.READ_ONLY
                ? Set.of(StandardOpenOption.READ)
                : Set.of(StandardOpenOption.READ, StandardOpenOption.WRITE);
        try (FileChannel fresh = open(options)) {
            if (key != null && !isSameFile()) {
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
