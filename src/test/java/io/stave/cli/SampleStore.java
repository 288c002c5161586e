package io.stave.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A store on disk and its expected content, for tests that mistreat its files. */
final class SampleStore {

    static final Options OPTIONS = Options.defaults()
            .segmentLength(4096)
            .blobThreshold(2048)
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual());

    final Path path;
    final Map<String, String> expected = new TreeMap<>();

    SampleStore(Path path) {
        this.path = path;
    }

    static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    Stave open() {
        return Stave.open(path, OPTIONS);
    }

    long put(Stave store, String key, String value) {
        expected.put(key, value);
        return store.put(bytes(key), bytes(value));
    }

    void delete(Stave store, String key) {
        expected.remove(key);
        store.delete(bytes(key));
    }

    /** Writes a few segments of keys with this prefix, a blob and a tombstone. */
    void fill(Stave store, String prefix) {
        for (int i = 0; i < 40; i++) {
            put(store, prefix + i, ("value of " + prefix + i + ";").repeat(12));
        }
        put(store, prefix + "blob", ("large " + prefix).repeat(1000));
        delete(store, prefix + 3);
    }

    void fill(String prefix) {
        try (Stave store = open()) {
            fill(store, prefix);
        }
    }

    List<Path> files(String suffix) throws IOException {
        try (Stream<Path> files = Files.list(path)) {
            return files.filter(
                            file -> Files.isRegularFile(file) && file.toString().endsWith(suffix))
                    .sorted()
                    .toList();
        }
    }

    Map<Path, String> image() throws IOException {
        Map<Path, String> image = new TreeMap<>();
        for (Path file : files("")) {
            image.put(file.getFileName(), Files.readString(file, ISO_8859_1));
        }
        return image;
    }

    /** Flips a bit in the first file of a kind that contains the text, and returns that file. */
    Path damage(String suffix, String text) throws IOException {
        Path file = fileWith(suffix, text);
        try (RandomAccessFile content = new RandomAccessFile(file.toFile(), "rw")) { // in place, since it may be mapped
            content.seek(Files.readString(file, ISO_8859_1).indexOf(text));
            content.write(text.charAt(0) ^ 1);
        }
        return file;
    }

    Path fileWith(String suffix, String text) throws IOException {
        for (Path file : files(suffix)) {
            if (Files.readString(file, ISO_8859_1).contains(text)) {
                return file;
            }
        }
        throw new AssertionError("no file contains " + text);
    }

    /** Copies the files to a sibling directory. */
    SampleStore copy(String name) throws IOException {
        SampleStore copy = new SampleStore(Files.createDirectory(path.resolveSibling(name)));
        copy.expected.putAll(expected);
        for (Path file : files("")) {
            if (!file.toString().endsWith(".tmp")) { // an open store may rename it meanwhile
                copy.copyIn(file);
            }
        }
        return copy;
    }

    /** Gives the closed store the MANIFEST and the random nonces that release 0.9 would have written. */
    void downgrade() throws IOException {
        for (Path segment : files(".seg")) {
            byte[] content = Files.readAllBytes(segment);
            ByteBuffer header = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
            FileHeader.writeChecksum(header.putInt(FileHeader.FIELDS_OFFSET + 20, 0));
            Files.write(segment, content);
        }
        try (StoreDirectory directory = RealDirectory.open(path)) {
            Manifest manifest = ManifestFile.read(directory);
            ManifestFile.install(
                    directory,
                    manifest.withSegments(manifest.segments().stream()
                            .map(segment -> segment.withStamp(Stamp.NONE))
                            .toList()));
        }
    }

    void copyIn(Path file) throws IOException {
        Files.copy(file, path.resolve(file.getFileName()), REPLACE_EXISTING);
    }

    /** Runs a command on the store, checks its exit code, and returns all its output. */
    String run(int exitCode, String... command) {
        CommandResult result = CommandResult.of(
                Stream.concat(Stream.of(command), Stream.of(path)).toArray());
        assertEquals(exitCode, result.code(), result.out() + result.err());
        return result.out() + result.err();
    }

    /** Checks that an open fails and changes nothing, and returns its message. */
    String refusal() throws IOException {
        Map<Path, String> before = image();
        String message =
                assertThrows(CorruptionException.class, () -> open().close()).getMessage();
        assertEquals(before, image());
        return message;
    }

    /** Checks that {@code verify} finds nothing, and that the content is as expected, also after a merge. */
    void assertIntact() {
        assertContains("\"anomalies\":[]", run(0, "verify", "--json").replaceAll("\\s", ""));
        for (int round = 0; round < 2; round++) {
            try (Stave store = open()) {
                expected.forEach((key, value) -> assertArrayEquals(bytes(value), store.get(bytes(key)), key));
                assertEquals(expected.size(), store.stats().keys());
                store.merge();
                assertFalse(
                        store.health().toString().contains("damaged"),
                        store.health().toString());
            }
        }
    }

    static void assertContains(String part, String text) {
        assertTrue(text.contains(part), text);
    }
}
