package io.stave.engine;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.common.Scheduler;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestNanoClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** An open with a keydir image rebuilds missing hints at once, and verifies the rest after its first minute. */
@ExtendWith(QuietLog.class)
class HintCheckTest {

    private static final int KEYS = 300;
    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private final TestNanoClock clock = new TestNanoClock();

    @TempDir
    Path path;

    /** The older one is damaged in an entry, and the newer one is missing. */
    private List<Path> hints = List.of();

    private byte[] intact = {};
    private byte[] damaged = {};

    @BeforeEach
    void damageHintsThatTheImageCovers() throws IOException {
        try (Stave store = Engine.open(RealDirectory.create(path), OPTIONS, INLINE)) {
            for (int i = 0; i < KEYS; i++) {
                store.put(new byte[] {(byte) (i >> 8), (byte) i}, new byte[50]);
            }
            StoreInternals.saveImage(store);
        }
        try (Stream<Path> files = Files.list(path)) {
            hints = files.filter(file -> file.toString().endsWith(".hint"))
                    .sorted()
                    .limit(2)
                    .toList();
        }
        intact = Files.readAllBytes(hints.get(0));
        damaged = intact.clone();
        damaged[damaged.length / 3] ^= 1;
        Files.write(hints.get(0), damaged);
        Files.delete(hints.get(1));
    }

    @Test
    void damagedHintIsLeftAloneAtFirstAndScansAreRight() throws IOException {
        try (Stave store = open()) {
            Background.await(() -> Files.exists(hints.get(1)));
            assertEquals(KEYS, store.range(new byte[1], null).count());
        }
        assertArrayEquals(damaged, Files.readAllBytes(hints.get(0)));
    }

    @Test
    void damagedHintIsRebuiltAfterAMinute() throws IOException {
        try (Stave store = open()) {
            clock.now += TimeUnit.MINUTES.toNanos(1);
            StoreInternals.keydirLoad(store).await();
            StoreInternals.wakeHintCheck(store);
            Background.await(() -> Arrays.equals(intact, contentOrNothing(hints.get(0))));
        }
    }

    private static byte[] contentOrNothing(Path file) {
        try {
            return Files.readAllBytes(file);
        } catch (IOException e) {
            return new byte[0];
        }
    }

    private Stave open() throws IOException {
        return Engine.open(
                RealDirectory.create(path),
                OPTIONS,
                new EngineSettings(Scheduler.SHARED, 1, clock, IndexSettings.DEFAULT));
    }
}
