package io.stave.backup;

import static org.junit.jupiter.api.Assertions.assertNotEquals;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.ReadView;
import io.stave.Stave;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The store of the backup tests, whose values name the day on which they were written. */
public final class Shop {

    public static final int KEYS = 60;

    /** Every tenth value is a blob. */
    public static final Options OPTIONS =
            Options.defaults().mergePolicy(MergePolicy.manual()).blobThreshold(1000);

    private Shop() {}

    public static byte[] key(int key) {
        return ("key " + key).getBytes(StandardCharsets.US_ASCII);
    }

    public static String value(int key, String day) {
        return ("<" + day + " " + key + ">") + "x".repeat(key % 10 == 0 ? 2000 : 50);
    }

    public static void write(Stave store, String day, int from, int to) {
        for (int key = from; key < to; key++) {
            store.put(key(key), value(key, day).getBytes(StandardCharsets.US_ASCII));
        }
    }

    /** Writes to a closed store, and returns its content. */
    public static Map<Integer, String> write(Path directory, String day, int from, int to) {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            write(store, day, from, to);
            return content(store);
        }
    }

    public static Map<Integer, String> content(ReadView store) {
        Map<Integer, String> content = new TreeMap<>();
        for (int key = 0; key < KEYS; key++) {
            byte[] value = store.get(key(key));
            if (value != null) {
                content.put(key, new String(value, StandardCharsets.US_ASCII));
            }
        }
        return content;
    }

    public static Map<Integer, String> content(Path directory) {
        try (ReadOnlyStave store = Stave.openReadOnly(directory)) {
            return content(store);
        }
    }

    /** Returns the offset of a value in a file, or -1. */
    public static int find(byte[] file, int key, String day) {
        return new String(file, StandardCharsets.ISO_8859_1).indexOf("<" + day + " " + key + ">");
    }

    /** Flips a bit of a value in each file of a directory that has it. */
    public static void damage(Path directory, int key, String day) throws IOException {
        int damaged = 0;
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                byte[] bytes = Files.readAllBytes(file);
                int at = find(bytes, key, day);
                if (at >= 0) {
                    bytes[at + 30] ^= 1;
                    Files.write(file, bytes);
                    damaged++;
                }
            }
        }
        assertNotEquals(0, damaged, "no file has the value");
    }
}
