package io.stave.engine.repair;

import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;

/** A checkpoint, and those that it has preserved from before repairs. Newest first. */
public final class CheckpointGenerations implements Iterable<Generation>, Closeable {

    private final List<Generation> generations = new ArrayList<>();

    private CheckpointGenerations() {}

    public static CheckpointGenerations open(Path checkpoint) throws IOException {
        CheckpointGenerations opened = new CheckpointGenerations();
        try {
            List<String> preserved = opened.add(checkpoint).list().stream()
                    .filter(name -> name.matches("before-repair-\\d{1,9}"))
                    .sorted(Comparator.comparingInt(String::length)
                            .thenComparing(name -> name)
                            .reversed())
                    .toList();
            for (String name : preserved) {
                var unused = opened.add(checkpoint.resolve(name));
            }
            return opened;
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    private StoreDirectory add(Path directory) throws IOException {
        StoreDirectory files = ReadOnlyDirectory.open(directory);
        generations.add(new Generation(directory.toString(), files));
        return files;
    }

    @Override
    public Iterator<Generation> iterator() {
        return generations.iterator();
    }

    @Override
    public void close() throws IOException {
        for (Generation generation : generations) {
            generation.files().close();
        }
    }
}
