package io.stave.server.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.stream.Stream;

/** Damages files as a failing disk does: in place, and without changing their modification time. */
public final class BitRot {

    private BitRot() {}

    /** Flips a bit of the text in the file of a store that holds it, and returns that file. */
    public static Path flip(Path store, String text) throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            for (Path file : files.filter(file -> file.toString().matches(".*(seg|blob|MANIFEST)"))
                    .toList()) {
                int offset = Files.readString(file, ISO_8859_1).indexOf(text);
                if (offset >= 0) {
                    FileTime modified = Files.getLastModifiedTime(file);
                    try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
                        out.seek(offset);
                        out.write(text.charAt(0) ^ 1);
                    }
                    return Files.setLastModifiedTime(file, modified);
                }
            }
        }
        throw new AssertionError("no file in " + store + " holds " + text);
    }

    /** Changes a file's stamp, as a move to another disk does. */
    public static void touch(Path file) throws IOException {
        Files.setLastModifiedTime(
                file, FileTime.fromMillis(Files.getLastModifiedTime(file).toMillis() - 10_000));
    }
}
