package io.stave.engine;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreListener;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Worker;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests that stores share their threads without depending on each other. */
@ExtendWith(QuietLog.class)
class SharedThreadsTest {

    private static final byte[] KEY = {1};
    private static final Options OPTIONS =
            Options.defaults().segmentLength(256 << 10).durability(Durability.interval(Duration.ofMillis(100)));

    private final TestThreads threads = new TestThreads();
    private final List<Stave> stores = new ArrayList<>();
    private final Gate hung = new Gate();

    private Stave open(StoreDirectory directory, Options options) {
        Stave store = Engine.open(directory, options, threads.settings);
        stores.add(store);
        return store;
    }

    @AfterEach
    void lastCloseLeavesNoThread() {
        hung.open();
        stores.forEach(Stave::close);
        assertEquals(List.of(), threads.alive());
    }

    @Tag("long")
    @Test
    void twoHundredIdleStoresNeedAtMostTenThreads() {
        for (int i = 0; i < 200; i++) {
            open(new SimulatedDirectory(), OPTIONS.durability(Durability.interval(Duration.ofHours(1))))
                    .putAsync(KEY, KEY)
                    .join();
        }
        Background.await(() -> threads.alive().size() <= 10);
    }

    @Tag("long")
    @Test
    void storesWithUnsyncedWritesShareTheirThreads() {
        for (int i = 0; i < 40; i++) {
            open(new SimulatedDirectory(), OPTIONS.durability(Durability.OS));
        }
        Background.await(() -> {
            stores.forEach(store -> store.put(KEY, KEY));
            return threads.alive().size() <= 10;
        });
    }

    @Test
    void readOnlyStoreLeavesNoThread(@TempDir Path path) throws IOException {
        try (Stave store = Engine.open(RealDirectory.open(path), Options.defaults(), INLINE)) {
            store.put(KEY, KEY);
            StoreInternals.saveTables(store, table -> table == StoreInternals.tableOf(store, KEY));
        }
        try (ReadOnlyStave reader = ReadOnlyEngine.open(RealDirectory.open(path), OPTIONS, threads.settings)) {
            assertTrue(reader.recoveryReport().keydirRestored());
            assertEquals(1, reader.stats().keys());
        }
        assertEquals(List.of(), threads.alive());
    }

    @Test
    void hungDisksAndListenersDelayNeitherFsyncsNorTheLockCheck(@TempDir Path path) throws Exception {
        StoreListener blocking = new StoreListener() {
            @Override
            public void rolled(StoreListener.Roll roll) {
                hung.pass();
            }
        };
        for (int i = 0; i < 12; i++) {
            GateDirectory directory = new GateDirectory(new SimulatedDirectory());
            Stave store = open(directory, OPTIONS.listener(blocking));
            while (store.stats().segments().size() < 2) {
                store.put(KEY, new byte[10_000]);
            }
            directory.rule((op, name, position, length) -> {
                if (Thread.currentThread().getName().matches("stave-(force|stats)")) {
                    hung.pass();
                }
            });
            store.put(KEY, KEY);
        }
        hung.awaitArrivals(3 * 12);

        GateDirectory healthy = new GateDirectory(new SimulatedDirectory());
        Gate fsync = holdIntervalFsync(healthy);
        open(healthy, OPTIONS).put(KEY, KEY);
        fsync.awaitArrivals(1);
        fsync.open();

        Stave idle = open(RealDirectory.open(path), OPTIONS);
        Background.await(() -> Files.exists(path.resolve("STATS")));
        Files.delete(path.resolve("OWNER"));
        Files.move(Files.createFile(path.resolve("other")), path.resolve("LOCK"), StandardCopyOption.ATOMIC_MOVE);
        Background.await(() -> !idle.health().writable());
        assertThrows(StoreFailedException.class, idle::close);
    }

    /** Blocking tasks take every thread that they can get, including the timer's. */
    @Test
    void intervalFsyncNeedsNeitherTheTimerNorANewThread() throws Exception {
        GateDirectory directory = new GateDirectory(new SimulatedDirectory());
        Gate fsync = holdIntervalFsync(directory);
        Stave store = open(directory, OPTIONS.durability(Durability.interval(Duration.ofMillis(400))));
        store.put(KEY, KEY);
        threads.limit(0);
        List<Worker> blockers = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            blockers.add(threads.settings.worker("stave-test", new BackgroundErrorHandler(), () -> Worker.UNTIL_WOKEN));
            blockers.get(i).execute(hung::pass);
        }
        fsync.awaitArrivals(1);
        fsync.open();
        hung.open();
        blockers.forEach(Worker::close);
    }

    private static Gate holdIntervalFsync(GateDirectory directory) {
        return directory.hold(
                FileOp.FORCE, name -> Thread.currentThread().getName().equals("stave-force"));
    }
}
