package io.stave.engine.drop;

import io.stave.Compression;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.TestDepth;
import io.stave.engine.keydir.ChosenKeydir;
import io.stave.engine.support.Silence;
import java.io.IOException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the {@link DropModel} with many seeds. {@code -Dstave.drop.seed} repeats one. */
@Tag("proof")
class DropModelTest {

    private static final Options OPTIONS =
            ChosenKeydir.in(Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual()));

    private static final long FIRST_SEED = Long.getLong("stave.drop.seed", 0);
    private static final int SEEDS = Integer.getInteger("stave.drop.seeds", TestDepth.of(6, 100, 3000));
    private static final int STEPS = 120;

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void everyViewMatchesTheModel(boolean keepsChanges) {
        for (long seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
            Options options = seed % 3 == 0
                    ? OPTIONS.blobThreshold(400)
                    : seed % 6 == 1 ? OPTIONS.compression(Compression.ZSTD) : OPTIONS;
            DropModel model = new DropModel(seed, options, keepsChanges);
            try {
                for (int i = 0; i < STEPS; i++) {
                    model.step();
                }
                model.end();
            } catch (IOException | RuntimeException | AssertionError e) {
                throw new AssertionError("seed " + seed + ": " + e + "\nafter " + model.log(), e);
            }
        }
    }
}
