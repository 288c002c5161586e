package io.stave.server.replica.local;

import io.stave.Durability;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.ServiceContract;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Runs the service contract on a standalone server. */
class LocalServiceTest extends ServiceContract {

    @TempDir
    private Path directory;

    private StandaloneService service;

    @BeforeEach
    void open() {
        service = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of());
    }

    @AfterEach
    void close() {
        service.close();
    }

    @Override
    protected KeyValueService service() {
        return service;
    }
}
