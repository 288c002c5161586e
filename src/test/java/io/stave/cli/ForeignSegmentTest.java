package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A segment of the same name from another copy of the store supplies no value (I21). */
@ExtendWith(QuietLog.class)
class ForeignSegmentTest {
    private static final String FOREIGN = "a file of another copy of this store";

    private SampleStore ours;
    private SampleStore theirs;

    @BeforeEach
    void fork(@TempDir Path directory) throws IOException {
        ours = new SampleStore(directory.resolve("ours"));
        ours.open().close();
        theirs = ours.copy("theirs");
        write(ours, "OURS");
        write(theirs, "THEM");
    }

    private static void write(SampleStore sample, String value) {
        try (Stave store = sample.open()) {
            sample.put(store, "key", "garbage");
            sample.put(store, "key", value);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void writersAndReadersRefuseIt(boolean upgraded) throws IOException {
        if (upgraded) {
            ours.downgrade();
            ours.open().close();
        }
        SampleStore original = ours.copy("original");
        ours.copyIn(theirs.fileWith(".seg", "THEM"));

        assertContains(FOREIGN, ours.refusal());
        assertThrows(
                CorruptionException.class, () -> Stave.openReadOnly(ours.path).close());

        ours.copyIn(original.fileWith(".seg", "OURS"));
        ours.assertIntact();
    }

    @Test
    void unsealedOneIsRefused() throws IOException {
        SampleStore killed = killedAfter(ours, "MINE");
        killed.copyIn(killedAfter(theirs, "HERS").fileWith(".seg", "HERS"));

        assertContains(FOREIGN, killed.refusal());
        assertThrows(
                CorruptionException.class, () -> Stave.openReadOnly(killed.path).close());
        assertContains(FOREIGN, killed.run(3, "verify"));
        assertContains(FOREIGN, killed.run(3, "repair"));
    }

    private static SampleStore killedAfter(SampleStore sample, String value) throws IOException {
        SampleStore killed = sample.copy(value);
        try (Stave store = sample.open()) {
            sample.put(store, "key", value);
            store.sync();
            killed.copyIn(sample.path.resolve("MANIFEST"));
            for (Path segment : sample.files(".seg")) {
                killed.copyIn(segment);
            }
        }
        return killed;
    }

    @Test
    void openStoreRestoresTheSegmentThatItReplaces() throws IOException {
        try (Stave store = ours.open()) {
            ours.copyIn(theirs.fileWith(".seg", "THEM"));
            store.merge();
        }
        ours.assertIntact();
    }

    @Test
    void mergeRefusesOneThatArrivedBeforeTheUpgrade() throws IOException {
        ours.downgrade();
        SampleStore original = ours.copy("original");
        ours.copyIn(theirs.fileWith(".seg", "THEM"));

        try (Stave store = ours.open()) {
            assertEquals(0, store.merge().recordsCopied());
        }
        assertContains(FOREIGN, ours.run(3, "verify"));

        ours.copyIn(original.fileWith(".seg", "OURS"));
        try (Stave store = ours.open()) {
            assertArrayEquals(SampleStore.bytes("OURS"), store.get(SampleStore.bytes("key")));
        }
    }
}
