package io.stave.engine.merge;

import io.stave.DiskRoom.Level;
import io.stave.StaveException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.image.ImageSaver;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.Platform;
import io.stave.engine.log.Sealer;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a store bounded if its processes exit before their background work is done: the keydir load with its cleanup,
 * drops, merges, hints and the keydir image.
 *
 * <p>An open that may have such work creates the file {@code BACKLOG}, which holds the current sequence. The process
 * deletes it when the work is done, or when it has run long enough to keep pace. If the file is still there after many
 * writes, an open does the work before it returns. A close does nothing, so killed processes are covered too.
 *
 * <p>The file is never synced: losing it only delays the next catch-up.
 */
public final class CatchUp {

    static final String NAME = "BACKLOG";

    /** An open catches up after this many new segments. Each process that writes adds at least one. */
    static final int MAX_SEGMENTS = 16;

    /** It also does when the new segments and blobs are 1/N as long as all segments. */
    private static final int BYTES_DIVISOR = 16;

    /** Either takes this many processes, so that the restart of one busy process stays quick. */
    static final int MIN_PROCESSES = 4;

    /** A process counts as long-lived this long after its first merge pass. */
    private static final long LONG_LIVED_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Storage store;
    private final StoreDirectory directory;
    private final BackgroundMerge merges;
    private final Sealer sealer;
    private final ImageSaver image;
    private final UnfinishedDrops drops;
    private final StoreLog logger;

    /** When this process becomes long-lived, or null before the first pass. Confined to the merge worker. */
    private @Nullable Long longLivedAt;

    /**
     * The content of the file.
     *
     * @param sequence the highest sequence when the backlog began
     * @param awaitsWindow whether a catch-up could not merge because the merge window was closed
     */
    private record Backlog(long sequence, boolean awaitsWindow) {
        static final int LENGTH = Long.BYTES + 1;
    }

    public CatchUp(Storage store, BackgroundMerge merges, Sealer sealer, ImageSaver image, UnfinishedDrops drops) {

        this.drops = drops;
        this.store = store;
        this.directory = store.directory;
        this.merges = merges;
        this.sealer = sealer;
        this.image = image;
        this.logger = store.logger;
    }

    /**
     * Catches up if that is overdue, or else records the backlog. Called by the open, before it starts merges.
     *
     * @param undecided whether only the merge worker can tell if merges are due
     */
    public void atOpen(boolean undecided) {
        try {
            long sequence = store.manifestEditor.history().last();
            Backlog found = read();
            if (found != null && isOverdue(found)) {
                if (run()) {
                    delete();
                    return;
                }
                write(new Backlog(sequence, true));
            } else if (found == null && !undecided && !merges.isDue() && !hasOtherWork()) {
                return;
            } else if (found == null || found.sequence > sequence) {
                write(new Backlog(sequence, false));
            }
        } catch (IOException | StaveException | CompletionException e) {
            // A failed load has stopped the store, which still serves reads.
            logger.debug("could not catch up or write " + NAME, e);
        }
        merges.observe(this::afterPass);
    }

    private boolean isOverdue(Backlog backlog) throws IOException {
        long total = 0;
        long newBytes = 0;
        int newSegments = 0;
        long lastOldId = 0;
        for (Segment segment : store.segments.list()) {
            total += segment.length();
            if (segment.maxSequence() > backlog.sequence) {
                newBytes += segment.length();
                newSegments++;
            } else {
                lastOldId = Math.max(lastOldId, segment.id());
            }
        }
        long spareBytes = Math.max(total / BYTES_DIVISOR, store.sizing.now()) - newBytes;
        int earlierProcesses = store.manifestEditor.history().epochsAfter(backlog.sequence) - 1;
        return (earlierProcesses >= MIN_PROCESSES
                        && (newSegments >= MAX_SEGMENTS || spareBytes <= 0 || blobsReach(spareBytes, lastOldId)))
                || store.space.pressure() != Level.AMPLE
                || (backlog.awaitsWindow && merges.isAllowed());
    }

    /** Whether the blobs created after a segment have this total length. Both take their ids from one counter. */
    private boolean blobsReach(long bytes, long segmentId) throws IOException {
        long total = 0;
        for (String name : directory.list()) {
            if (total < bytes && BlobNames.parseBlob(name).orElse(0) > segmentId) {
                try (ReadableFile file = directory.open(name)) {
                    total += file.length();
                } catch (IOException e) {
                    logger.debug("could not read the length of " + name, e);
                }
            }
        }
        return total >= bytes;
    }

    /** Returns false if merges have to wait for their window. */
    private boolean run() throws IOException {
        logger.debug("catching up on background work that earlier processes did not finish", null);
        store.load.await();
        drops.release();
        merges.catchUp();
        if (drops.finish()) {
            merges.catchUp();
        }
        sealer.awaitHints();
        image.catchUp();
        return merges.isAllowed();
    }

    private boolean hasOtherWork() {
        return image.isBehind() || !store.reads.drops().isEmpty();
    }

    private long afterPass(boolean idle) {
        long now = Platform.nanoTime();
        if (longLivedAt == null) {
            longLivedAt = now + LONG_LIVED_NANOS;
        }
        if (longLivedAt - now > 0 && (!idle || hasOtherWork())) {
            return longLivedAt - now;
        }
        delete();
        return Worker.UNTIL_WOKEN;
    }

    /** Returns null if there is no file. One without content, as on a full disk, has the maximum sequence. */
    private @Nullable Backlog read() throws IOException {
        if (!directory.exists(NAME)) {
            return null;
        }
        ByteBuffer bytes = ByteBuffer.allocate(Backlog.LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        try (ReadableFile file = directory.open(NAME)) {
            if (file.read(bytes, 0) == Backlog.LENGTH) {
                return new Backlog(bytes.getLong(0), bytes.get(Long.BYTES) != 0);
            }
        } catch (IOException e) {
            logger.debug("could not read " + NAME, e);
        }
        return new Backlog(Long.MAX_VALUE, false);
    }

    private void write(Backlog backlog) throws IOException {
        if (store.errorHandler.failed()) {
            return;
        }
        ByteBuffer bytes = ByteBuffer.allocate(Backlog.LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putLong(backlog.sequence).put((byte) (backlog.awaitsWindow ? 1 : 0));
        delete();
        try (WritableFile file = directory.create(NAME)) {
            file.write(bytes.flip(), 0);
        }
    }

    private void delete() {
        if (!store.errorHandler.failed()) { // a stopped store modifies no file (I8)
            new ObsoleteFiles(directory).delete(NAME);
        }
    }
}
