package io.stave.server.cluster.machine;

import io.stave.engine.io.DurableFiles;
import java.io.IOException;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;

/**
 * A file of a few lines, as {@link Properties} have them, that is there whole after a crash: the old one or the new.
 */
public final class SmallFile {

    private SmallFile() {}

    /** Reads the lines; there are none if there is no such file. */
    public static Properties read(Path file) throws IOException {
        Properties lines = new Properties();
        if (Files.exists(file)) {
            try (Reader reader = Files.newBufferedReader(file, StandardCharsets.UTF_8)) {
                lines.load(reader);
            } catch (IllegalArgumentException e) {
                throw new IOException(file + " is damaged", e);
            }
        }
        return lines;
    }

    /** Replaces the file; the new one is on the disk when this returns. */
    public static void write(Path file, String lines) throws IOException {
        DurableFiles.write(file, lines);
    }
}
