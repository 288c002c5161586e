package io.stave.engine.repair;

import io.stave.engine.io.ReadOnlyFiles;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** A store as it will be once some {@link Copy copies} have been installed, so that a plan needs to write nothing. */
final class MendedFiles extends ReadOnlyFiles {

    private final StoreDirectory store;
    private final Map<String, Copy> copies = new TreeMap<>();

    MendedFiles(StoreDirectory store) {
        this.store = store;
    }

    void replace(Copy copy) {
        copies.put(copy.file(), copy);
    }

    void remove(Copy copy) {
        copies.remove(copy.file());
    }

    boolean hasCopyOf(String name) {
        return copies.containsKey(name);
    }

    List<Copy> copies() {
        return List.copyOf(copies.values());
    }

    @Override
    public Path path() {
        return store.path();
    }

    @Override
    public List<String> list() throws IOException {
        Set<String> names = new TreeSet<>(store.list());
        names.addAll(copies.keySet());
        return List.copyOf(names);
    }

    @Override
    public boolean exists(String name) throws IOException {
        return copies.containsKey(name) || store.exists(name);
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        Copy copy = copies.get(name);
        return copy == null ? store.open(name) : copy.content().open();
    }
}
