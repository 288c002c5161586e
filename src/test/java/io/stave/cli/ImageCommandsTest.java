package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static io.stave.cli.SampleStore.bytes;
import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.terminal.Units;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.repair.Repair;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands that inspect and repair a store with a keydir image. */
class ImageCommandsTest {

    private static final Options OPTIONS = Options.defaults()
            .segmentLength(4096)
            .blobThreshold(1000)
            .durability(Durability.OS)
            .mergePolicy(MergePolicy.manual());

    @TempDir
    Path directory;

    private Path store;
    private int table;

    @BeforeEach
    void fillStore() throws IOException {
        store = directory.resolve("store");
        try (Stave open = open(store)) {
            put(open, 40);
            table = StoreInternals.tableOf(open, bytes("key-0"));
            StoreInternals.saveTables(open, index -> index / 2 == table / 2);
        }
    }

    /** An inline store keeps its image, however small it is. */
    private static Stave open(Path path) throws IOException {
        return Engine.open(RealDirectory.create(path), OPTIONS, INLINE);
    }

    private static void put(Stave open, int keys) {
        for (int i = 0; i < keys; i++) {
            open.put(bytes("key-" + i), new byte[200]);
        }
    }

    private static String run(int code, Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(code, result.code(), result::toString);
        return result.out();
    }

    private static void flip(Path file, long offset) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        bytes[(int) offset] ^= 1;
        Files.write(file, bytes);
    }

    @Test
    void infoVerifyAndReportShowTheImage() throws IOException {
        assertContains("up to date", run(0, "verify", store));
        try (Stave open = open(store)) {
            put(open, 7);
        }
        long bytes =
                Files.size(store.resolve(TableFile.name(table))) + Files.size(store.resolve(TableFile.name(table ^ 1)));
        String summary = "2 of 256 tables usable, " + Units.bytes(bytes) + ", up to 7 records behind";
        assertContains(summary, run(0, "verify", store));
        assertContains(summary, run(0, "info", store));
        assertContains("\"image\" : " + bytes, run(0, "info", "--json", store));
        Path page = directory.resolve("report.html");
        run(0, "report", store, "--html", page);
        assertContains(summary, Files.readString(page));
        assertContains("keydir image " + Units.bytes(bytes), Files.readString(page));
    }

    @Test
    void damageInTheLastBlockIsReportedAndRepaired() throws IOException {
        Path file = store.resolve(TableFile.name(table));
        flip(file, Files.size(file) - 9);
        String found = run(3, "verify", store);
        assertContains(TableFile.name(table), found);
        assertContains(" 1 of 256", found);
        assertContains("matches the segments", found);
        assertContains("stave repair", found);
        assertContains("no data is lost", run(3, "info", "--quick", store));
        assertContains(TableFile.name(table), run(3, "repair", "--dry-run", store));

        Repair.run(store, plan -> {}); // the command also opens the store, which deletes so small an image
        assertContains(" 1 of 256", run(0, "verify", store));
    }

    @Test
    void tableOfAnotherStoreIsReportedAndRepaired() throws IOException {
        Path other = directory.resolve("other");
        try (Stave open = open(other)) {
            put(open, 40);
            StoreInternals.saveTables(open, index -> index == table);
        }
        Files.copy(
                other.resolve(TableFile.name(table)),
                store.resolve(TableFile.name(table)),
                StandardCopyOption.REPLACE_EXISTING);
        assertContains("another secret", run(3, "verify", store));
        assertContains("with 40 keys", run(0, "repair", store));
        run(0, "verify", store);
    }

    @Test
    void imageHidesNoDamagedHintOrSegment() throws IOException {
        try (Stave open = open(store)) {
            StoreInternals.saveImage(open);
        }
        flip(store.resolve(HintFile.name(1)), 100);
        assertContains(HintFile.name(1) + " at offset 64", run(3, "info", "--quick", store));
        assertContains(HintFile.name(1), run(3, "verify", store));
        run(0, "hint", "rebuild", store);
        assertContains("256 of 256", run(0, "verify", store));

        flip(store.resolve(SegmentNames.segment(1)), 200);
        run(3, "verify", store);
        run(3, "hint", "rebuild", store);
        assertContains("with 39 keys", run(0, "repair", store));
    }

    @Test
    void keySweptByAWriterWhoseClockIsAheadIsNoDamage() throws IOException {
        Instant expiry = Instant.now().plus(Duration.ofDays(1));
        try (Stave open = open(store)) {
            open.put(bytes("key-0"), new byte[1], WriteOptions.defaults().expiry(expiry));
        }
        try (Stave open = Engine.open(
                RealDirectory.create(store), OPTIONS.clock(InstantSource.fixed(expiry.plusSeconds(1))), INLINE)) {
            open.planMerge(); // sweeps
            StoreInternals.saveTables(open, index -> index == table);
        }
        assertContains("39 keys", run(0, "verify", store));
    }

    @Test
    void writerThatSavesAndMergesCausesNoFalseAlert() throws IOException {
        AtomicBoolean done = new AtomicBoolean();
        try (Stave open = open(store)) {
            CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> {
                for (int round = 1; !done.get(); round++) {
                    put(open, 3);
                    StoreInternals.saveTables(open, index -> index == table);
                    if (round % 8 == 0) {
                        open.merge();
                    }
                }
            });
            try {
                for (int i = 0; i < 10; i++) {
                    assertContains(" 2 of 256", run(0, "verify", store));
                }
            } finally {
                done.set(true);
                writer.join();
            }
        }
    }

    @Test
    void verifyNamesTheKeySpaceOfALostBlob() throws IOException {
        try (Stave open = open(store)) {
            open.put(bytes("users\0ada"), new byte[2000]);
        }
        try (var blobs = Files.newDirectoryStream(store, "*.blob")) {
            Files.delete(blobs.iterator().next());
        }
        assertContains("reading the key [users] ada fails", run(3, "verify", store));
    }
}
