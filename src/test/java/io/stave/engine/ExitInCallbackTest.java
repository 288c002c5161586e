package io.stave.engine;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreListener;
import io.stave.engine.support.Silence;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code System.exit} on a thread of the store, in a JVM whose shutdown hook closes that store. */
@Tag("long")
class ExitInCallbackTest {

    private static final byte[] KEY = {1};

    /** The exit code once the hook has closed the store. */
    private static final int CLOSED = 7;

    @TempDir
    Path path;

    @ParameterizedTest
    @ValueSource(strings = {"listener", "future"})
    void shutdownHookClosesTheStore(String caller) throws Exception {
        Process child = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        Child.class.getName(),
                        path.toString(),
                        caller)
                .inheritIO()
                .start();
        try {
            assertTrue(child.waitFor(2, TimeUnit.MINUTES), "the exit hangs");
        } finally {
            child.destroyForcibly();
        }
        assertEquals(CLOSED, child.exitValue());
        try (Stave store = Stave.open(path)) {
            assertNotNull(store.get(KEY));
        }
    }

    static final class Child {

        private Child() {}

        public static void main(String[] arguments) {
            Silence.enable();
            Options options = Options.defaults().durability(Durability.OS).listener(new StoreListener() {
                @Override
                public void merged(MergeReport report) {
                    System.exit(1);
                }
            });
            Stave store = Stave.open(Path.of(arguments[0]), options);
            store.put(KEY, KEY);
            store.put(KEY, KEY);
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                store.close();
                Runtime.getRuntime().halt(CLOSED);
            }));
            if (arguments[1].equals("listener")) {
                store.merge();
            } else {
                exitInCallback(store);
            }
            while (true) {
                LockSupport.park();
            }
        }

        /** The callback of a future that is already complete runs on the caller, so try until one is not. */
        private static void exitInCallback(Stave store) {
            Thread main = Thread.currentThread();
            while (true) {
                CompletableFuture<Void> called = store.putAsync(KEY, KEY).thenRun(() -> {
                    if (Thread.currentThread() != main) {
                        System.exit(1);
                    }
                });
                called.join();
            }
        }
    }
}
