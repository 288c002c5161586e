package io.stave.server.cluster.machine;

import io.stave.engine.io.DurableFiles;
import java.io.IOException;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;

/**
 * Reads a file of a few lines in the format of {@link Properties}. Writers replace it through
 * {@link DurableFiles#write}.
 */
public final class SmallFile {

    private SmallFile() {}

    /** Returns empty properties if the file does not exist. */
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
}
