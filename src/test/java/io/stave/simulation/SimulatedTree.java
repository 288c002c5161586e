package io.stave.simulation;

import io.stave.engine.io.CrashState;
import io.stave.engine.io.FileTree;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The directories of a backup repository, on a disk of their own. */
final class SimulatedTree {

    private final Map<String, SimulatedDirectory> directories = new TreeMap<>();

    /** When each file was first listed, which stands for the time of its creation. */
    private final Map<String, Long> seenAt = new HashMap<>();

    SimulatedDirectory directory(String name) {
        return directories.computeIfAbsent(name, absent -> new SimulatedDirectory());
    }

    void cutPower(Dice dice) {
        directories.replaceAll((name, files) ->
                files.afterCrash(dice.oneIn(2) ? CrashState.syncedOnly() : CrashState.random(dice.seed())));
    }

    /** Returns the view of a process, whose death ends it. */
    FileTree access(ProcessDirectory process) {
        return new FileTree() {
            @Override
            public Path path() {
                return Path.of("backups");
            }

            @Override
            public StoreDirectory open(String name) throws NoSuchFileException {
                if (!directories.containsKey(name)) {
                    throw new NoSuchFileException(name);
                }
                return create(name);
            }

            @Override
            public StoreDirectory create(String name) {
                return process.access(directory(name));
            }

            @Override
            public List<Entry> list(String name) throws IOException {
                List<Entry> entries = new ArrayList<>();
                for (String file : create(name).list()) {
                    long now = Platform.nanoTime();
                    long since = seenAt.computeIfAbsent(name + "/" + file, absent -> now);
                    try (ReadableFile content = directory(name).open(file)) {
                        entries.add(new Entry(file, content.length(), Duration.ofNanos(now - since)));
                    } catch (NoSuchFileException e) {
                        // It was renamed meanwhile.
                    }
                }
                return entries;
            }

            @Override
            public void close() {}
        };
    }
}
