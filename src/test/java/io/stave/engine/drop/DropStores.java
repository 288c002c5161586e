package io.stave.engine.drop;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadView;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.ChosenKeydir;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.Silence;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.BeforeAll;

/** Fixtures for the tests of drops, which are finished only when a test says so. */
abstract class DropStores {

    static final Options OPTIONS =
            ChosenKeydir.in(Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual()));
    static final EngineSettings SETTINGS = INLINE.withDropStepKeys(8);

    final SimulatedDirectory disk = new SimulatedDirectory();

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    Stave open() {
        return open(disk, OPTIONS);
    }

    static Stave open(StoreDirectory directory, Options options) {
        return Engine.open(new SimulatedProcess(directory), options, SETTINGS);
    }

    static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    static byte[] key(String prefix, int number) {
        return bytes(prefix + String.format(Locale.ROOT, "%05d", number));
    }

    /** Puts some keys with a prefix, ten at a time. */
    static void fill(Stave store, String prefix, int count, int length) {
        for (int first = 0; first < count; first += 10) {
            Batch batch = new Batch();
            for (int i = first; i < Math.min(count, first + 10); i++) {
                batch.put(key(prefix, i), new byte[length]);
            }
            store.apply(batch);
        }
    }

    static List<String> keys(ReadView view) {
        List<String> found = new ArrayList<>();
        try (Range.Cursor<byte[]> keys = view.range(null, null).keys()) {
            keys.forEachRemaining(key -> found.add(new String(key, ISO_8859_1)));
        }
        return found;
    }

    /** Works on the drops until they are finished or have to wait. */
    static void purge(Stave store) {
        while (StoreInternals.purge(store)) {}
    }
}
