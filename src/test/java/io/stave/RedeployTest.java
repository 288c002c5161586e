package io.stave;

import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.File;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests for class loader leaks. A web server's threads outlive its applications and must keep no reference to an
 * undeployed one.
 */
class RedeployTest {

    @TempDir
    Path directory;

    @Test
    void classLoaderIsCollectedAfterStoreIsClosed() throws Exception {
        WeakReference<ClassLoader> application = deployAndUndeploy();
        Instant end = Instant.now().plus(Duration.ofMinutes(2));
        while (application.get() != null && Instant.now().isBefore(end)) {
            System.gc();
        }
        assertNull(application.get(), "the class loader of the application");
    }

    private WeakReference<ClassLoader> deployAndUndeploy() throws Exception {
        List<URL> classPath = new ArrayList<>();
        for (String entry : ClassPaths.of(Stave.class, RedeployedApplication.class, CloseHelper.class)
                .split(File.pathSeparator)) {
            classPath.add(Path.of(entry).toUri().toURL());
        }
        Thread thread = Thread.currentThread();
        ClassLoader server = thread.getContextClassLoader();
        try (URLClassLoader loader =
                new URLClassLoader(classPath.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            thread.setContextClassLoader(loader);
            loader.setDefaultAssertionStatus(false); // an assertion compares records, see Snapshot.Position.equals
            @SuppressWarnings("unchecked")
            Consumer<Path> application = (Consumer<Path>) loader.loadClass(RedeployedApplication.class.getName())
                    .getConstructor()
                    .newInstance();
            application.accept(directory.resolve("store"));
            return new WeakReference<>(loader);
        } finally {
            thread.setContextClassLoader(server);
        }
    }
}
