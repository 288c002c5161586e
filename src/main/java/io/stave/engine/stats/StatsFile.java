package io.stave.engine.stats;

import io.stave.Stats;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Writes the STATS file whenever the statistics have changed. It is replaced by a rename, so other processes never see
 * a partial file. It is not fsynced, and the store never reads it. Closing the store deletes it; a copy left by a crash
 * can be recognized by its timestamp.
 */
public final class StatsFile {

    static final String NAME = StoreFiles.STATS;

    private static final String TEMPORARY_NAME = NAME + ".tmp";

    /** Writing uses at most 1/N of a thread's time, so a store with very many segments updates the file less often. */
    private static final long SHARE = 50;

    /**
     * Without activity, only every Nth update collects the statistics, which would dominate an idle store's CPU use.
     */
    private static final int IDLE_UPDATES = 10;

    private final StoreDirectory directory;
    private final StoreLog logger;

    private final Supplier<Stats> stats;
    private final LongSupplier activity;
    private final LongPredicate room;

    private long due = Platform.nanoTime();
    private long lastActivity;
    private int skips;
    private String lastValues = "";

    /**
     * Creates an instance that writes nothing until {@link #update}.
     *
     * @param stats must not wait for the keydir to load
     * @param activity a cheap value that changes whenever the store is used
     * @param room tests whether the disk has room for a file of the given size
     */
    public StatsFile(StoreDirectory directory, Supplier<Stats> stats, LongSupplier activity, LongPredicate room) {
        this.directory = directory;
        this.logger = new StoreLog(directory.path());

        this.stats = stats;
        this.activity = activity;
        this.room = room;
    }

    /** Deletes the file. */
    public void close() {
        delete(TEMPORARY_NAME);
        delete(NAME);
    }

    private void delete(String name) {
        try {
            directory.delete(name);
        } catch (IOException | RuntimeException | Error e) {
            logger.debug(name + " could not be deleted", e);
        }
    }

    /** Brings the file up to date. Returns false if the last update was too slow for another one yet. */
    public boolean update() throws IOException {
        long current = activity.getAsLong();
        if (current == lastActivity && skips > 0) {
            skips--;
            return true;
        }
        lastActivity = current;
        skips = 0;
        long started = Platform.nanoTime();
        if (started - due < 0) {
            return false;
        }
        try {
            replace(stats.get());
            return true;
        } finally {
            due = started + SHARE * (Platform.nanoTime() - started);
        }
    }

    private void replace(Stats stats) throws IOException {
        String latest = StatsText.values(stats);
        if (latest.equals(lastValues)) {
            skips = IDLE_UPDATES - 1;
            return;
        }
        byte[] bytes = StatsText.of(stats, latest).getBytes(StandardCharsets.UTF_8);
        if (!room.test(bytes.length)) {
            throw new NoSpaceException(NAME, "the remaining space is reserved for merges and deletes");
        }
        directory.delete(TEMPORARY_NAME);
        try (WritableFile file = directory.create(TEMPORARY_NAME)) {
            file.write(ByteBuffer.wrap(bytes), 0);
        } catch (IOException e) {
            delete(TEMPORARY_NAME);
            throw e;
        }
        directory.rename(TEMPORARY_NAME, NAME);
        lastValues = latest;
    }
}
