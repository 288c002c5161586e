package io.stave.engine.support;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.SimulatedDirectory;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OpenStoresExtensionTest {

    @Test
    void reportsEachStoreWithThreadsOrALockOnce(@TempDir Path directory) throws Exception {
        assertReportedOnce(Stave.open(directory));
        assertReportedOnce(Stave.openReadOnly(directory));
        assertReportedOnce(Engine.open(RealDirectory.open(directory), Options.defaults(), INLINE));
        assertReportedOnce(Engine.open(new SimulatedDirectory(), Options.defaults(), THREADED));
    }

    private static void assertReportedOnce(AutoCloseable store) throws Exception {
        try {
            assertThrows(AssertionError.class, OpenStoresExtension::check);
            OpenStoresExtension.check();
        } finally {
            store.close();
        }
    }
}
