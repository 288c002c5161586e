package io.stave.engine.model;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.format.image.TableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * A model disk on a real directory, with all background threads running. A crash models a killed process: the files
 * stay as they are at that moment.
 */
public final class RealModelDisk implements ModelDisk {

    private final Options options;
    private final Path base;
    private Path path;
    private int copies;

    RealModelDisk(Options options) throws IOException {
        this.options = options;
        this.base = Files.createTempDirectory("stave-model");
        this.path = base.resolve("0");
    }

    @Override
    public Options options() {
        return options;
    }

    @Override
    public Stave open() {
        return Stave.open(path, options);
    }

    @Override
    public boolean keepsAppendedData() {
        return true;
    }

    @Override
    public boolean crashAfter(int operations) {
        return false;
    }

    @Override
    public boolean failNextWrite(int bytes) {
        return false;
    }

    @Override
    public void clearWriteFault() {
        // Writes never fail here.
    }

    @Override
    public void crash(Stave store, long seed) throws IOException {
        Path copy = base.resolve(String.valueOf(++copies));
        Files.createDirectory(copy);
        // Copy the MANIFEST first: the files it lists remain until a later one is installed, and segments only grow.
        Files.copy(path.resolve("MANIFEST"), copy.resolve("MANIFEST"));
        for (Path file : files(path)) {
            String name = String.valueOf(file.getFileName());
            if (name.endsWith(".seg") || name.endsWith(".hint") || TableFile.isName(name)) {
                copyIfThere(file, copy.resolve(name));
            }
        }
        store.close();
        delete(path);
        path = copy;
    }

    @Override
    public void kill(Stave store) throws IOException {
        crash(store, 0);
    }

    @Override
    public boolean inBackground() {
        return true;
    }

    @Override
    public void holdSealing(boolean hold) {
        // The sealer cannot be controlled here.
    }

    @Override
    public void closed(long seed) {
        // A real power failure cannot be simulated.
    }

    @Override
    public void compareRecoveries(long now) {
        // Only done in the simulation, where it is cheap.
    }

    @Override
    public void close() throws IOException {
        for (Path directory : files(base)) {
            delete(directory);
        }
        Files.delete(base);
    }

    /** Merge inputs may be deleted at any moment. */
    private static void copyIfThere(Path from, Path to) throws IOException {
        try {
            Files.copy(from, to);
        } catch (NoSuchFileException e) {
            Files.deleteIfExists(to);
        }
    }

    private static List<Path> files(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().toList();
        }
    }

    private static void delete(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }
}
