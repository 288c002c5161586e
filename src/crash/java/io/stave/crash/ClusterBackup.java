package io.stave.crash;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.Stave;
import io.stave.crash.KeyHistory.Kind;
import io.stave.crash.KeyHistory.Operation;
import io.stave.replica.Replica;
import io.stave.service.Key;
import io.stave.service.Namespace;
import io.stave.service.Value;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A backup that a node has taken while clients wrote: it has what the keys had at one point in time meanwhile. */
final class ClusterBackup implements AutoCloseable {

    private final Path copy;
    private final Replica data;

    /**
     * Restores it.
     *
     * @param copy takes the restored store, and is deleted in the end
     */
    ClusterBackup(Path checkpoint, Path copy) {
        this.copy = copy;
        var unused = Stave.restore(checkpoint, copy);
        this.data = new Replica(copy, transaction -> new CompletableFuture<>(), Runnable::run);
    }

    /** Adds what it has to the histories, as reads that happened between a start and an end. */
    void addTo(List<KeyHistory> histories, long start, long end) {
        for (KeyHistory history : histories) {
            String key = history.key();
            List<String> halves = KeyReader.halves(key);
            Long value = halves.isEmpty() ? number(get(key), key.contains("count")) : pair(halves);
            if (value != null) {
                history.add(new Operation(Kind.READ, 0, value, start, end, "backup", false));
            }
        }
    }

    private Long pair(List<String> halves) {
        Long one = number(get(halves.get(0)), true);
        Long other = number(get(halves.get(1)), true);
        if (one == null || !one.equals(other)) {
            throw new AssertionError("the backup has half of a transaction: " + one + " and " + other);
        }
        return one;
    }

    private @Nullable Value get(String key) {
        return data.get(Key.of(Namespace.DEFAULT, key.getBytes(UTF_8)));
    }

    /** Null if the value is a long one, which is left out. */
    private static @Nullable Long number(@Nullable Value value, boolean counts) {
        if (value == null) {
            return KeyHistory.ABSENT;
        }
        return value.isLong()
                ? null
                : counts
                        ? (Long) Long.parseLong(new String(value.bytes(), UTF_8))
                        : ClusterClients.value(value.bytes());
    }

    @Override
    public void close() throws IOException {
        data.close();
        Scratch.deleteAll(copy);
    }
}
