package io.stave.crashtest;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Turns the store of a killed child into one that a power cut could have left: the log loses everything after its last
 * fsync. The child journals each fsync before the store can act on it, so nothing that remains refers to what is lost.
 */
final class PowerCut {

    private PowerCut() {}

    /** The journal entry for a segment of the log that is durable up to {@code length}. */
    static String entry(String segment, long length) {
        return length + " " + segment;
    }

    static void discardUnsynced(Path store, List<String> entries) throws IOException {
        Map<String, Long> synced = new HashMap<>();
        for (String entry : entries) {
            String[] fields = entry.split(" ", 2);
            synced.merge(fields[1], Long.parseLong(fields[0]), Math::max);
        }
        for (Map.Entry<String, Long> segment : synced.entrySet()) {
            Path path = store.resolve(segment.getKey());
            if (Files.exists(path)) { // unless a merge has deleted it
                try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
                    // The file was extended in advance, so its lost part reads as zeros.
                    long length = file.length();
                    file.setLength(Math.min(length, segment.getValue()));
                    file.setLength(length);
                }
            }
        }
    }
}
