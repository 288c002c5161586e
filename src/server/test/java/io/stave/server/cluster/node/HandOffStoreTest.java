package io.stave.server.cluster.node;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.server.service.Command.Put;
import io.stave.server.service.HandOff;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the response to a hand-off whose durability is uncertain. */
class HandOffStoreTest {

    private static Stave withFailingFsync(Path directory, Options options) {
        Stave real = Stave.open(directory, options);
        return (Stave) Proxy.newProxyInstance(
                Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    Object result = method.invoke(real, arguments);
                    if (method.getName().equals("compareAndSet")) {
                        throw new StoreFailedException(new IOException("Input/output error"));
                    }
                    return result;
                });
    }

    @Test
    void failedFsyncOfAHintedHandOffReportsAnUnknownOutcome(@TempDir Path directory) {
        NamespacedKey key = NamespacedKey.of(Namespace.DEFAULT, new byte[1]);
        HandOff write = new HandOff(new Put(key, new byte[1]), 2, 1, 1);
        try (HandOffStore store = new HandOffStore(directory, 1 << 20, HandOffStoreTest::withFailingFsync)) {
            ServiceException failure = assertThrows(ServiceException.class, () -> store.accept("a:1:2", write));
            assertEquals(Reason.OUTCOME_UNKNOWN, failure.reason());
        }
        try (HandOffStore store = new HandOffStore(directory)) {
            store.open();
            assertNotNull(store.get(key));
        }
    }
}
