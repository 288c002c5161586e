package io.stave.engine.stats;

import io.stave.Stats;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.RecoverableErrors;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.io.LockLostException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes the file STATS each second in which a figure has changed. A rename replaces the old one, so that other
 * processes never see half of it. It is not forced, and the store never reads it. A close removes it; one that is left
 * of a crash says how old it is.
 */
public final class StatsFile {

    static final String NAME = "STATS";

    private static final String TEMPORARY_NAME = "STATS.tmp";
    private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * Writing may take this part of a thread's time at most, so a store of very many segments is described less often.
     */
    private static final long SHARE = 50;

    private final StoreDirectory directory;
    private final StoreLog log;
    private final RecoverableErrors errors;
    private final Supplier<@Nullable Stats> stats;
    private final LongPredicate room;
    private final BackgroundErrorHandler health;
    private final boolean inline;
    private final Worker worker;

    // The worker only.
    private long due = System.nanoTime();
    private List<Object> figures = List.of();

    /**
     * Creates it; nothing is written before {@link #start}.
     *
     * @param stats returns null while the keydir is loading
     * @param room whether the disk has so many bytes for the file
     */
    public StatsFile(
            StoreDirectory directory,
            Supplier<@Nullable Stats> stats,
            LongPredicate room,
            BackgroundErrorHandler health,
            boolean inline) {
        this.directory = directory;
        this.log = new StoreLog(directory.path());
        this.errors = health.recoverable();
        this.stats = stats;
        this.room = room;
        this.health = health;
        this.inline = inline;
        this.worker = new Worker("stave-stats", health, inline, this::replaceWhenDue);
    }

    /**
     * Starts the thread. A store that runs inline has no such file, and neither has one for whose thread there is no
     * memory.
     */
    public void start() {
        try {
            if (!inline) {
                worker.execute(StoreLog::prepare);
            }
        } catch (OutOfMemoryError e) {
            errors.failed(Work.STATS, e);
        }
    }

    /** Ends the thread and removes the file. */
    public void close() {
        worker.close();
        if (!inline) {
            delete(TEMPORARY_NAME);
            delete(NAME);
        }
    }

    private void delete(String name) {
        try {
            directory.delete(name);
        } catch (IOException | RuntimeException | Error e) {
            log.debug(name + " stays behind", e);
        }
    }

    private long replaceWhenDue() {
        long started = System.nanoTime();
        if (started - due < 0) {
            return due - started;
        }
        try {
            directory.keepLock(); // each second, for a store that only appends would not notice
            Stats now = stats.get();
            if (now != null) {
                replace(now);
            }
            errors.succeeded(Work.STATS);
        } catch (LockLostException e) {
            health.fail(e);
        } catch (IOException | RuntimeException | Error e) {
            // The store does not depend on this file.
            errors.failed(Work.STATS, e);
        }
        long now = System.nanoTime();
        long took = now - started;
        long pause = Math.max(PERIOD_NANOS - took, SHARE * took);
        due = now + pause;
        return pause;
    }

    private void replace(Stats stats) throws IOException {
        List<Object> latest = StatsText.figures(stats);
        if (latest.equals(figures)) {
            return;
        }
        byte[] bytes = StatsText.of(stats).getBytes(StandardCharsets.UTF_8);
        if (!room.test(bytes.length)) {
            throw new NoSpaceException(NAME, "what is left is kept for merges and deletes");
        }
        directory.delete(TEMPORARY_NAME);
        try (WritableFile file = directory.create(TEMPORARY_NAME)) {
            file.write(ByteBuffer.wrap(bytes), 0);
        } catch (IOException e) {
            delete(TEMPORARY_NAME);
            throw e;
        }
        directory.rename(TEMPORARY_NAME, NAME);
        figures = latest;
    }
}
