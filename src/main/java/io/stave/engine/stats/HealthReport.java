package io.stave.engine.stats;

import io.stave.DiskRoom;
import io.stave.StoreHealth;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.format.scrub.ScrubState;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.lock.Platform;
import io.stave.engine.recovery.StrayFiles;
import io.stave.engine.segments.KnownDamage;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.storage.Storage;
import io.stave.internal.Advice;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Builds the result of {@code Stave.health()}. Takes no locks and has no side effects. Queries the file system once,
 * for each stray or damaged file, for hard links if space is low, and for each segment if the store has stopped.
 */
public final class HealthReport {

    private final Path store;
    private final BackgroundErrorHandler errorHandler;
    private final DiskSpace space;
    private final LiveSegments segments;
    private final KnownDamage damage;
    private final StrayFiles strays;

    public HealthReport(Storage storage) {
        this.store = storage.directory.path();
        this.errorHandler = storage.errorHandler;
        this.space = storage.space;
        this.segments = storage.segments;
        this.damage = storage.damage;
        this.strays = storage.recovered.strays();
    }

    public StoreHealth ofClosed() {
        List<String> problems = new ArrayList<>();
        problems.add("The store " + store + " is closed. Open it again.");
        reportFailure(problems, List.of());
        return new StoreHealth(false, false, false, lastForceSucceeded(), null, problems);
    }

    public StoreHealth ofOpen(ScrubState scrub) {
        List<String> problems = new ArrayList<>();
        List<Segment> lost = errorHandler.failed() ? segments.lost() : List.of();
        reportFailure(problems, lost);
        DiskRoom room = room(problems);
        if (ZstdLibrary.deferred() && segments.list().stream().anyMatch(Segment::isCompressed)) {
            problems.add("There was no room to unpack zstd-jni, so reads of compressed values in " + store
                    + " may fail. Free up space in the temporary directory; the next such read retries.");
        }
        if (lost.isEmpty()) { // otherwise they would promise a restore
            problems.addAll(errorHandler.recoverable().messages());
        }
        reportDamage(problems);
        Optional.ofNullable(strays.problem()).ifPresent(problems::add);
        boolean writable = !errorHandler.failed() && !errorHandler.recoverable().failing(Work.WRITES);
        return new StoreHealth(true, true, writable, lastForceSucceeded(), room, problems, scrub.age(Platform.now()));
    }

    private void reportFailure(List<String> problems, List<Segment> lost) {
        Throwable cause = errorHandler.cause();
        if (cause == null) {
            return;
        }
        String advice = lost.isEmpty()
                ? Advice.of(cause, "Close it, fix that cause, and reopen it to recover the acknowledged writes.")
                : "Do not close it yet, because this process may have the only copy of "
                        + StoreFiles.describe(lost.stream().map(Segment::name).toList())
                        + ", which another program has deleted or replaced. First copy its entries into another store.";
        problems.add("The store " + store + " has stopped writing after a failure: " + cause + ". Reads still work. "
                + advice);
    }

    private @Nullable DiskRoom room(List<String> problems) {
        DiskRoom room;
        try {
            room = space.room();
        } catch (IOException e) {
            problems.add("Cannot determine the free disk space for " + store + ": " + e + ". Check the disk.");
            return null;
        }
        if (room.level() != DiskRoom.Level.AMPLE) {
            long missing = room.level() == DiskRoom.Level.EXHAUSTED ? space.missingReserve() : 0;
            problems.add("The disk of " + store + " is low on space: " + room.usableBytes()
                    + " bytes are free, and puts may use " + room.spareBytes()
                    + " bytes." + space.advice().remedy(" Free up space, or delete keys and merge.", missing));
        }
        return room;
    }

    private void reportDamage(List<String> problems) {
        List<String> files = new ArrayList<>(damage.files());
        damage.segments().stream()
                .filter(segments::isLost)
                .forEach(lost -> files.remove(lost.name())); // intact in memory
        if (!files.isEmpty()) {
            problems.add("Records in " + StoreFiles.describe(files) + " of " + store
                    + " are damaged; other keys can be read. Check the disk. 'stave verify' names the affected keys:"
                    + " put them again or delete them, and the next merge removes the damage. Otherwise close"
                    + " the store, and run 'stave repair', with --from=BACKUPS if you have any.");
        }
    }

    private boolean lastForceSucceeded() {
        for (Throwable cause = errorHandler.cause(); cause != null; cause = cause.getCause()) {
            if (cause instanceof ForceFailedException) {
                return false;
            }
        }
        return true;
    }
}
