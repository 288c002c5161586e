package io.stave.crash.store;

import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;

/** Gives the workload's small store a keydir image, and keeps saving it during writes and merges (I17). */
public final class ImageSaves {

    private static final String PROPERTY = "stave.crash.image";

    /** JVM option that enables this. */
    public static final String OPTION = "-D" + PROPERTY + "=true";

    static final boolean ENABLED = Boolean.getBoolean(PROPERTY);

    private static final CountDownLatch WARMED_UP = new CountDownLatch(1);

    private ImageSaves() {}

    static void warmedUp() {
        WARMED_UP.countDown();
    }

    /** Lets a rule hold the keydir load until the workload has read and written. */
    public static void awaitWarmUp() throws InterruptedException {
        WARMED_UP.await();
    }

    /** A new store starts with a complete image, so that recovery has one to use wherever a fault strikes. */
    static Stave open(Settings settings) throws IOException {
        Stave store = Engine.open(
                RealDirectory.create(settings.store()), settings.options(), EngineSettings.DEFAULT.withImageKeys(0));
        if (!StoreInternals.keydirLoad(store).isDeferred()) {
            StoreInternals.saveImage(store);
        }
        return store;
    }

    static void saveUntilEnd(Run run) {
        try {
            while (!run.ended()) {
                StoreInternals.imageSaver(run.store).catchUp();
                run.pause(1000);
            }
        } catch (StaveException e) {
            run.error("keydir load", e);
        } catch (RuntimeException | Error e) {
            run.violation("save " + e);
        }
    }
}
