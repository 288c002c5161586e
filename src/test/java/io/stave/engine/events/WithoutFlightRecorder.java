package io.stave.engine.events;

import io.stave.Stave;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * A child program that uses a store without a JFR recording, optionally on a runtime with only the modules that the
 * library requires.
 */
final class WithoutFlightRecorder {

    private WithoutFlightRecorder() {}

    public static void main(String[] args) {
        byte[] key = "key".getBytes(StandardCharsets.UTF_8);
        for (int i = 0; i < 2; i++) {
            try (Stave store = Stave.open(Path.of(args[0]))) {
                store.put(key, key);
                store.put(key, key);
                store.merge();
                System.out.println(new String(store.get(key), StandardCharsets.UTF_8)
                        + ' '
                        + store.health().ready()
                        + ' '
                        + JfrEvents.isPresent("jdk.jfr.Event"));
            }
        }
    }
}
