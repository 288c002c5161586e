package io.stave.backup.repository;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.backup.Shop;
import io.stave.engine.Engine;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.FileTree;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SalvagedRestore;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.support.TestSettings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Cuts the power before each change of a file, in each command, and fills the target's disk. */
class BackupCrashTest {

    private static final int KEYS = 12;
    private static final ProgressCallback QUIET = (done, total) -> {};

    private SimulatedDirectory store = new SimulatedDirectory();
    private final Disk backups = new Disk();
    private String first;
    private Map<Integer, String> monday;
    private Map<Integer, String> tuesday;

    /** Once one of its directories has crashed, the process reaches none. */
    private static final class Disk implements FileTree {
        final Map<String, SimulatedDirectory> directories = new TreeMap<>();

        Disk() {
            Repository.DIRECTORIES.forEach(name -> directories.put(name.replace("/", ""), new SimulatedDirectory()));
        }

        Disk after(CrashState state) {
            Disk copy = new Disk();
            directories.forEach((name, files) -> copy.directories.put(name, files.afterCrash(state)));
            return copy;
        }

        Repository repository() {
            return Repository.open(new DirectoryTarget(this), "backups", true);
        }

        @Override
        public Path path() {
            return Path.of("backups");
        }

        @Override
        public StoreDirectory open(String directory) throws IOException {
            if (directories.values().stream().anyMatch(SimulatedDirectory::isDead)) {
                throw new IOException("the power is gone");
            }
            return directories.get(directory);
        }

        @Override
        public StoreDirectory create(String directory) throws IOException {
            return open(directory);
        }

        @Override
        public List<Entry> list(String directory) throws IOException {
            List<Entry> entries = new ArrayList<>();
            for (String name : open(directory).list()) {
                try (ReadableFile file = open(directory).open(name)) {
                    entries.add(new Entry(name, file.length(), Duration.ZERO));
                } catch (NoSuchFileException e) {
                    // Another thread has renamed it.
                }
            }
            return entries;
        }

        @Override
        public void close() {}
    }

    @BeforeEach
    void backUpMonday() throws IOException {
        monday = write("monday", 0);
        first = backUp(backups);
        tuesday = write("tuesday", KEYS / 2);
    }

    private Map<Integer, String> write(String day, int from) {
        try (Stave open = Engine.open(store, Shop.OPTIONS, TestSettings.INLINE)) {
            Shop.write(open, day, from, KEYS);
            return Shop.content(open);
        } finally {
            store = store.afterCrash(CrashState.everything()); // the store has closed it
        }
    }

    private static Map<Integer, String> content(SimulatedDirectory files) {
        Options options = Shop.OPTIONS.createIfMissing(false);
        try (Stave open = Engine.open(files.afterCrash(CrashState.syncedOnly()), options, TestSettings.INLINE)) {
            return Shop.content(open);
        }
    }

    private String backUp(Disk target) throws IOException {
        try (Repository repository = target.repository()) {
            return StoreBackup.create(repository, RunningStore.of(store), Duration.ZERO, QUIET, warning -> {})
                    .id();
        }
    }

    private static Map<Integer, String> restored(Disk target, String id) throws IOException {
        SimulatedDirectory files = new SimulatedDirectory();
        try (Repository repository = target.repository()) {
            StoreRestore.run(repository, repository.read(id), files, QUIET);
        }
        return content(files);
    }

    /** The first backup is whole, any other that is listed too, and the next one succeeds. */
    private void assertUnharmed(Disk target) throws IOException {
        assertEquals(monday, restored(target, first));
        backUp(target);
        List<String> ids = target.repository().list();
        for (String id : ids.subList(1, ids.size())) {
            assertEquals(tuesday, restored(target, id));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"files", "backups"})
    void backupThatIsCutOffHarmsNothing(String directory) throws IOException {
        for (int step = 0; ; step++) {
            Disk target = backups.after(CrashState.everything());
            SimulatedDirectory victim = target.directories.get(directory);
            victim.dieAt(victim.operations() + step);
            try {
                String id = backUp(target);
                assertEquals(tuesday, restored(target.after(CrashState.syncedOnly()), id));
                assertTrue(step > 3);
                return;
            } catch (BackupException e) {
                assertTrue(victim.isDead(), e::toString);
                assertUnharmed(target.after(CrashState.random(step)));
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"files", "backups"})
    void fullTargetIsNamedAndHarmsNothing(String directory) throws IOException {
        for (int step = 1; ; step++) {
            Disk target = backups.after(CrashState.everything());
            target.directories.get(directory).failFrom(step, Fault.ENOSPC);
            try {
                backUp(target);
                assertTrue(step > 2);
                return;
            } catch (BackupException e) {
                assertEquals(Reason.FULL, e.reason(), e::toString);
                assertEquals(List.of(first), target.repository().list());
                assertUnharmed(target.after(CrashState.everything()));
            }
        }
    }

    /** Writes a new store. */
    private interface Restore {
        void into(SimulatedDirectory files) throws IOException;
    }

    private void assertResumes(Restore restore, Map<Integer, String> expected) throws IOException {
        for (int step = 0; ; step++) {
            SimulatedDirectory files = new SimulatedDirectory();
            files.dieAt(step);
            try {
                restore.into(files);
                assertEquals(expected, content(files));
                assertTrue(step > 5);
                return;
            } catch (IOException | UncheckedIOException | StaveException e) {
                assertTrue(files.isDead(), e::toString);
            }
            SimulatedDirectory left = files.afterCrash(CrashState.random(step));
            if (!left.exists("MANIFEST")) {
                assertThrows(RuntimeException.class, () -> content(left));
                restore.into(left);
            }
            assertEquals(expected, content(left), "step " + step);
        }
    }

    @Test
    void restoreThatIsCutOffDoesNotOpenAndResumes() throws IOException {
        Repository repository = backups.repository();
        assertResumes(files -> StoreRestore.run(repository, repository.read(first), files, QUIET), monday);
    }

    @Test
    void salvageThatIsCutOffDoesNotOpenAndResumes() throws IOException {
        damage(backups.directories.get("files"), 3);
        Repository repository = backups.repository();
        BackupGenerations all = new BackupGenerations(repository, repository.list());
        monday.remove(3);
        Generation source = all.store(first, repository.read(first), Backup.STORE);
        assertResumes(into -> SalvagedRestore.run(source, all, into, (done, total) -> {}), monday);

        SimulatedDirectory files = new SimulatedDirectory();
        List<Long> reported = new ArrayList<>();
        SalvagedRestore.run(source, all, files, new SalvagedRestore.Progress() {
            @Override
            public void at(long done, long total) {}

            @Override
            public void planned(RepairPlan plan) {
                assertThrows(CorruptionException.class, () -> content(files));
                reported.add(plan.losses().keys());
            }
        });
        assertEquals(List.of(1L), reported);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void repairThatIsCutOffLosesNothingWhenItIsRepeated(boolean merged) throws IOException {
        if (merged) {
            try (Stave open = Engine.open(store, Shop.OPTIONS, TestSettings.INLINE)) {
                open.merge();
            }
            store = store.afterCrash(CrashState.everything());
        }
        damage(store, 3);
        damage(store, 0);
        Repository repository = backups.repository();
        BackupGenerations all = new BackupGenerations(repository, repository.list());
        for (int step = 0; ; step++) {
            SimulatedDirectory files = store.afterCrash(CrashState.everything());
            files.dieAt(files.operations() + step);
            try {
                SimulatedRepair.run(files, new SimulatedDirectory(), all, plan -> {});
                assertEquals(tuesday, content(files));
                assertTrue(step > 5);
                return;
            } catch (IOException | StaveException e) {
                assertTrue(files.isDead(), e::toString);
            }
            SimulatedDirectory left = files.afterCrash(CrashState.random(step));
            SimulatedRepair.run(left, new SimulatedDirectory(), all, plan -> {});
            assertEquals(tuesday, content(left), "step " + step);
        }
    }

    private static void damage(SimulatedDirectory files, int key) throws IOException {
        for (String name : files.list()) {
            int at = Shop.find(files.content(name), key, "monday");
            if (at >= 0) {
                files.flip(name, at + 30);
            }
        }
    }
}
