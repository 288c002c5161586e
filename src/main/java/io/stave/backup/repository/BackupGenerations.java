package io.stave.backup.repository;

import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.io.ReadOnlyFiles;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.repair.Generation;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Presents the stores in a repository's backups to a repair, which reads them in place. Newest first. */
public final class BackupGenerations implements Iterable<Generation> {

    private final Repository repository;
    private final List<String> ids;
    private final Map<String, List<Item>> all;
    private final Map<String, List<Item>> undamaged;

    /** {@code ids} are oldest first. */
    public BackupGenerations(Repository repository, List<String> ids) {
        this.repository = repository;
        this.ids = new ArrayList<>(ids);
        Collections.reverse(this.ids);
        this.all = repository.files();
        this.undamaged = repository.undamaged();
    }

    /** Reads each manifest only when it is reached. */
    @Override
    public Iterator<Generation> iterator() {
        return ids.stream().flatMap(this::stores).iterator();
    }

    private Stream<Generation> stores(String id) {
        Backup backup = repository.tryRead(id);
        return backup == null
                ? Stream.empty()
                : new TreeSet<>(StoredFile.stores(backup.files())).stream().map(store -> store(id, backup, store));
    }

    /** Returns one store of a backup, by its directory. */
    public Generation store(String id, Backup backup, String directory) {
        Map<String, Item> files = new TreeMap<>();
        for (StoredFile file : backup.files()) {
            List<Item> copies = undamaged.getOrDefault(file.sha256(), all.getOrDefault(file.sha256(), List.of()));
            if (file.directory().equals(directory) && !copies.isEmpty()) {
                files.put(file.name(), copies.get(0));
            }
        }
        ReadOnlyFiles stored = new ReadOnlyFiles() {
            @Override
            public Path path() {
                return Path.of(id);
            }

            @Override
            public List<String> list() {
                return List.copyOf(files.keySet());
            }

            @Override
            public boolean exists(String name) {
                return files.containsKey(name);
            }

            @Override
            public ReadableFile open(String name) throws NoSuchFileException {
                Item copy = files.get(name);
                if (copy == null) {
                    throw new NoSuchFileException(name);
                }
                return repository.openUnverified(copy, name);
            }
        };
        return new Generation(id, stored, backup.server());
    }
}
