package io.stave.server.lifecycle;

import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.vertx.core.internal.VertxInternal;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServerStopTest {

    @Test
    void stuckEventLoopsDoNotKeepTheStoreOpen(@TempDir Path data) {
        Server server = TestServer.in(data).start();
        CompletableFuture<Boolean> released = new CompletableFuture<>();
        ((VertxInternal) server.vertx()).nettyEventLoopGroup().forEach(loop -> loop.execute(released::join));
        try {
            assertTimeoutPreemptively(Duration.ofMinutes(1), () -> server.close(Duration.ofMillis(100)));

            try (Stave store = Stave.open(data.resolve("store"))) {
                assertTrue(store.health().writable());
            }
        } finally {
            released.complete(true);
        }
    }
}
