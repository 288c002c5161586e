package io.stave.engine.log;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that the hint written when a log segment is sealed equals one rebuilt from its records. */
class SealedHintsTest {

    private final SimulatedDirectory directory = new SimulatedDirectory();
    private final Random random = new Random(11);

    /** The write pattern. */
    enum Use {
        /** Each key is written once. */
        LOADED,
        /** Keys are overwritten within their segment, which the keydir detects. */
        OVERWRITTEN,
        /** Keys are put again after a delete, which has removed them from the keydir. */
        DELETED
    }

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @ParameterizedTest
    @EnumSource(Use.class)
    void hintWrittenAtSealMatchesRebuiltHint(Use use) throws IOException {
        Options options = Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
        try (Stave store = Engine.open(directory, options, INLINE)) {
            for (int i = 0; i < 1500; i++) {
                write(store, use, i);
            }
        }
        assertEquals(List.of(), directory.leaks());
        SimulatedDirectory closed = directory.afterCrash(CrashState.syncedOnly());
        Manifest manifest = ManifestFile.read(closed);
        KeyHash hash = new KeyHash(manifest.secret().first(), manifest.secret().second());
        List<ListedSegment> segments = manifest.segments();
        for (ListedSegment segment : segments) {
            String name = HintFile.name(segment.id());
            byte[] sealedWith = closed.content(name);
            closed.delete(name);
            new HintBuilder(closed, hash).build(segment);
            assertArrayEquals(closed.content(name), sealedWith, name);
        }
        assertTrue(segments.size() > 10, segments::toString);
    }

    private void write(Stave store, Use use, int i) {
        int number = use == Use.LOADED ? i : random.nextInt(50);
        byte[] key = key(1, number);
        if (use == Use.DELETED && random.nextInt(4) == 0) {
            store.delete(key);
        } else if (random.nextInt(4) == 0) {
            int third = use == Use.LOADED ? 3 : 1;
            store.apply(
                    new Batch().put(key, value()).put(key(2, number), value()).put(key(third, number), value()));
        } else {
            store.put(key, value());
        }
    }

    private static byte[] key(int kind, int number) {
        return new byte[] {(byte) kind, (byte) (number >>> 8), (byte) number};
    }

    private byte[] value() {
        return new byte[random.nextInt(30)];
    }
}
