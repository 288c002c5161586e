package io.stave.crash.store;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.crashtest.runner.Jvm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;

/**
 * A child process that writes, then either idles until end of input or dies immediately without closing the store.
 *
 * <p>Arguments: the store; {@code SYNC}, {@code INTERVAL} or {@code OS}; and {@code idle} or {@code die}.
 */
final class LastWriter {

    static final String KEY = "last";

    /** The number of writes, which is also the value of the last one. */
    static final int WRITES = 3;

    private LastWriter() {}

    public static void main(String[] arguments) throws IOException {
        WriteOptions how = WriteOptions.defaults().durability(durability(arguments[1]));
        try (Stave store = Stave.open(Path.of(arguments[0]), Options.defaults().mergePolicy(MergePolicy.manual()))) {
            for (int i = 1; i <= WRITES; i++) {
                store.put(bytes(KEY), bytes("" + i), how);
            }
            if (arguments[2].equals("die")) {
                Runtime.getRuntime().halt(Jvm.KILLED);
            }
            Run.print(Run.WARMED_UP, "");
            while (System.in.read() >= 0) {
                continue;
            }
        }
    }

    private static Durability durability(String mode) {
        return switch (mode) {
            case "SYNC" -> Durability.SYNC;
            case "INTERVAL" -> Durability.interval(Duration.ofHours(1));
            default -> Durability.OS;
        };
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
