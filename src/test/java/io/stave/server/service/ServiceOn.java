package io.stave.server.service;

import io.stave.Options;
import io.stave.Stave;
import io.stave.server.replica.local.LocalStore;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Supplier;

/** The service of a server on any store, such as one on a simulated disk. */
public final class ServiceOn {

    private ServiceOn() {}

    /** Opens it; the checkpoint of a store that is not in a directory cannot be taken. */
    public static LocalStore store(Supplier<Stave> opener) {
        return new LocalStore(opener, Path.of("unused"), Options.defaults().clock(), Map.of());
    }
}
