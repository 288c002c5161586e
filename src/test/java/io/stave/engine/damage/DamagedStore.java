package io.stave.engine.damage;

import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;

/** A copy of a store image that can be corrupted, and that records the corruptions applied to it. */
final class DamagedStore {

    private final StoreImage image;
    private final Map<String, byte[]> files;
    private final Set<String> unreadable = new TreeSet<>();
    private final List<String> done = new ArrayList<>();
    private boolean rolledBack;

    DamagedStore(StoreImage image) {
        this.image = image;
        this.files = new TreeMap<>(image.files());
    }

    StoreImage image() {
        return image;
    }

    Map<String, byte[]> files() {
        return files;
    }

    /** Returns the files that fail with an I/O error when opened or read. */
    Set<String> unreadable() {
        return unreadable;
    }

    /** Whether the MANIFEST was replaced with an older one. */
    boolean rolledBack() {
        return rolledBack;
    }

    /** Returns the modified, missing and added files. */
    Set<String> touched() {
        Set<String> touched = new TreeSet<>(unreadable);
        files.forEach((file, bytes) -> {
            byte[] before = image.files().get(file);
            if (before == null || (before != bytes && !Arrays.equals(before, bytes))) {
                touched.add(file);
            }
        });
        image.files().keySet().stream().filter(file -> !files.containsKey(file)).forEach(touched::add);
        return touched;
    }

    DamagedStore flip(String file, long bit) {
        return change("flip bit " + bit + " of " + file, file, bytes -> {
            bytes[(int) (bit / 8)] ^= (byte) (1 << bit % 8);
            return bytes;
        });
    }

    /** Truncates or zero-extends the file to the given length. */
    DamagedStore length(String file, int length) {
        return change("make " + file + " " + length + " bytes long", file, bytes -> Arrays.copyOf(bytes, length));
    }

    DamagedStore change(String what, String file, UnaryOperator<byte[]> change) {
        files.computeIfPresent(file, (name, bytes) -> change.apply(bytes.clone()));
        return logDamage(what);
    }

    DamagedStore put(String what, String file, byte[] bytes) {
        files.put(file, bytes);
        return logDamage(what);
    }

    DamagedStore delete(String file) {
        files.remove(file);
        return logDamage("delete " + file);
    }

    DamagedStore swap(String one, String other) {
        byte[] first = files.get(one);
        byte[] second = files.get(other);
        if (first != null && second != null) {
            files.put(one, second);
            files.put(other, first);
        }
        return logDamage("swap " + one + " and " + other);
    }

    DamagedStore rollBack(String what, byte[] manifest) {
        rolledBack = true;
        return put(what, "MANIFEST", manifest);
    }

    DamagedStore unreadable(String file) {
        unreadable.add(file);
        return logDamage("let nobody read " + file);
    }

    private DamagedStore logDamage(String what) {
        done.add(what);
        return this;
    }

    /** Returns a new simulated disk with the damaged files. */
    SimulatedDirectory disk() {
        SimulatedDirectory disk = image.copy();
        boolean deleted = false;
        for (String file : touched()) {
            byte[] bytes = files.get(file);
            if (bytes != null) {
                disk.damage(file, bytes);
            } else if (image.files().containsKey(file)) {
                deleted = true;
                remove(disk, file);
            }
        }
        return deleted ? disk.afterCrash(CrashState.everything()) : disk;
    }

    /** Writes the damaged files to a real directory. */
    void saveTo(Path path) throws IOException {
        Files.createDirectories(path);
        for (Map.Entry<String, byte[]> file : files.entrySet()) {
            Files.write(path.resolve(file.getKey()), file.getValue());
        }
    }

    private static void remove(SimulatedDirectory disk, String file) {
        try {
            disk.delete(file);
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Override
    public String toString() {
        return image + ": " + String.join("; ", done);
    }
}
