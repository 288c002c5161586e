package io.stave.released;

import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;

/** The archived stores. They are found through the class path, because under Wine tests run in another directory. */
final class Archives {

    private Archives() {}

    /** Returns the releases that have a directory of archives. */
    static List<String> releases() throws IOException {
        try (Stream<Path> files = Files.list(root())) {
            return files.filter(Files::isDirectory)
                    .map(release -> release.getFileName().toString())
                    .sorted()
                    .toList();
        }
    }

    static void unpack(String archive, Path directory) throws IOException {
        try (ZipInputStream files = new ZipInputStream(Files.newInputStream(root().resolve(archive)))) {
            for (ZipEntry file = files.getNextEntry(); file != null; file = files.getNextEntry()) {
                Path target = directory.resolve(file.getName());
                if (file.isDirectory()) {
                    Files.createDirectories(target);
                } else {
                    long unused = Files.copy(files, target);
                }
            }
        }
    }

    private static Path root() {
        try {
            return Path.of(Archives.class.getResource("/released").toURI());
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }
}
