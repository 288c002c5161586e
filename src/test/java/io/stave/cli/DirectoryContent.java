package io.stave.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Shows whether a command has changed a directory. */
final class DirectoryContent {

    private DirectoryContent() {}

    /** Returns a hash of each file, by name. */
    static Map<String, Integer> of(Path directory) throws IOException {
        Map<String, Integer> content = new TreeMap<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.toList()) {
                String bytes = Files.isDirectory(file) ? "" : Files.readString(file, ISO_8859_1);
                content.put(file.getFileName().toString(), bytes.hashCode());
            }
        }
        return content;
    }
}
