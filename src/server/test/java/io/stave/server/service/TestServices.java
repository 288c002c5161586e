package io.stave.server.service;

import io.stave.Options;
import io.stave.Stave;
import io.stave.server.replica.local.StandaloneService;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Supplier;

/** Creates a standalone service on any store, such as one on a simulated disk. */
public final class TestServices {

    private TestServices() {}

    /** Opens the service. A store without a directory cannot be checkpointed. */
    public static StandaloneService store(Supplier<Stave> opener) {
        return new StandaloneService(
                opener, Path.of("unused"), Options.defaults().clock(), Map.of());
    }
}
