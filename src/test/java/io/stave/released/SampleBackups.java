package io.stave.released;

import static io.stave.released.SampleStore.bytes;

import io.stave.Options;
import io.stave.Stave;
import io.stave.backup.Backups;
import io.stave.engine.repair.Repair;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The backups that are archived for each release since 0.10, beside their store. Before the last one, the store has
 * lost its blob and was repaired. Archives never change, so neither may {@link #contents}.
 */
record SampleBackups(Path directory) {

    static final int GENERATIONS = 3;
    static final Options OPTIONS = SampleStore.options(SampleStore.WRITTEN);

    /**
     * Writes the store and its backups with the library on the class path.
     *
     * @param arguments the directory
     */
    public static void main(String[] arguments) throws IOException {
        new SampleBackups(Path.of(arguments[0])).write();
    }

    Path store() {
        return directory.resolve("store");
    }

    Path repository() {
        return directory.resolve("backups");
    }

    /** Returns the entries of a backup, counted from 0. The store has those of the last. */
    static SortedMap<String, String> contents(int generation) {
        SortedMap<String, String> contents = new TreeMap<>();
        contents.put("kept", "never changed");
        contents.put("changed", generation == 0 ? "first value" : "second value");
        contents.put(generation == 0 ? "deleted" : "added", "in some backups");
        if (generation < GENERATIONS - 1) {
            contents.put("blob", "large".repeat(1000));
        }
        return contents;
    }

    /** Returns the only blob of a store. */
    static Path blob(Path store) throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            return files.filter(file -> file.toString().endsWith(".blob"))
                    .findAny()
                    .orElseThrow();
        }
    }

    void write() throws IOException {
        Backups backups = Backups.open(repository());
        try (Stave store = Stave.open(store(), OPTIONS)) {
            contents(0).forEach((key, value) -> store.put(bytes(key), bytes(value)));
            backups.create(store);
            store.delete(bytes("deleted"));
            Stream.of("changed", "added")
                    .forEach(key -> store.put(bytes(key), bytes(contents(1).get(key))));
            backups.create(store);
        }
        Files.delete(blob(store()));
        Repair.run(store(), plan -> {});
        try (Stave store = Stave.open(store(), OPTIONS)) {
            store.delete(bytes("blob")); // as the command does
            backups.create(store);
        }
    }
}
