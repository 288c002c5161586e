package io.stave.engine.recovery;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Keydir;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.NeedsChronicle;
import io.stave.engine.model.Keys;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** A store that was closed with one keydir opens with the other. */
@NeedsChronicle
class KeydirSwitchTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private static byte[] key(int i) {
        return ("key " + i).getBytes(StandardCharsets.UTF_8);
    }

    @Test
    void storeWrittenWithOneKeydirTypeOpensWithTheOther() throws IOException {
        SimulatedDirectory directory = new SimulatedDirectory();

        int written = 0;
        for (Keydir kind : new Keydir[] {
            Keydir.COMPACT, Keydir.CHRONICLE, Keydir.CHRONICLE, Keydir.COMPACT, Keydir.COMPACT, Keydir.CHRONICLE
        }) {
            try (Stave store = Engine.open(directory, OPTIONS.keydir(kind), INLINE)) {
                for (int i = 0; i < written; i++) {
                    assertArrayEquals(Keys.value(i, 300), store.get(key(i)));
                }
                for (int i = 0; i < 3; i++) {
                    store.put(key(written), Keys.value(written++, 300));
                }
                store.put(key(0), Keys.value(0, 300));
                assertEquals(written, store.stats().keys());
            }

            directory = directory.afterCrash(CrashState.everything());
        }
    }
}
