package io.stave.engine.disk;

import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The disk space that the running round of a merge has taken for its copies, and will give back with its inputs. What
 * it has taken need no longer be kept free by {@link DiskSpace}. Any thread.
 */
public final class MergeSpace {

    private final StoreDirectory directory;

    /**
     * Locked while files are deleted, so that exact calculations do not count their space twice. A separate lock,
     * because the next round may begin meanwhile; it is taken before the lock of this object.
     */
    final Object deleting = new Object();

    // Written while this is locked; single fields may be read without.

    /** The bytes that the inputs will give back, by their ids. */
    private final Map<Long, Long> inputs = new HashMap<>();

    /** The sum of these. */
    private volatile long toComeBack;

    /** The bytes of the copies, including those that are just being written. */
    private volatile long written;

    /** The part of {@link #written} that does not take disk space yet, and must stay free for it. */
    private volatile long onItsWay;

    MergeSpace(StoreDirectory directory) {
        this.directory = directory;
    }

    /** Begins a round with these inputs. */
    public synchronized void begin(List<Segment> begun) {
        end();
        for (Segment input : begun) {
            inputs.put(input.id(), onDisk(input));
        }
        toComeBack = inputs.values().stream().mapToLong(Long::longValue).sum();
    }

    /** The length of a segment and its hint, if that exists and can be read. */
    private long onDisk(Segment input) {
        try (ReadableFile hint = directory.open(HintFile.name(input.id()))) {
            return input.length() + hint.length();
        } catch (IOException e) {
            return input.length();
        }
    }

    /** {@code bytes} are about to be written. */
    synchronized void copying(long bytes) {
        onItsWay += bytes;
        written += bytes;
    }

    /** {@code bytes} of them are on the disk. */
    public synchronized void copied(long bytes) {
        onItsWay -= bytes;
    }

    /** {@code bytes} of them will not be written. */
    public synchronized void notCopied(long bytes) {
        onItsWay -= bytes;
        written -= bytes;
    }

    /** Runs {@code delete}, which deletes the files of an input. */
    public void giveBack(Segment input, Runnable delete) {
        synchronized (deleting) {
            synchronized (this) {
                Long back = inputs.remove(input.id());
                toComeBack -= back == null ? 0 : back;
            }
            delete.run();
        }
    }

    /** Deletes files. */
    @FunctionalInterface
    public interface Deletion {
        void run() throws IOException;
    }

    /** Ends a round that failed, and runs {@code copies}, which deletes its outputs. */
    public void abandon(Deletion copies) throws IOException {
        synchronized (deleting) {
            end();
            copies.run();
        }
    }

    /** Ends a round. Its inputs are deleted, unless somebody still uses them. */
    public synchronized void end() {
        onItsWay = 0;
        written = 0;
        inputs.clear();
        toComeBack = 0;
    }

    long toComeBack() {
        return toComeBack;
    }

    long onItsWay() {
        return onItsWay;
    }

    /**
     * How much of the space kept for a merge is in use: what was written, but no more than the inputs give back. The
     * copies with their hints can be longer than inputs without hints.
     */
    long lent() {
        return Math.min(written, toComeBack);
    }

    /** The most bytes that a merge may have to copy of a segment; expired records may leave a tombstone. */
    public static long mostToCopy(Segment input) {
        return input.liveBytes() + input.tombstoneBytes() + input.expiredBytes();
    }
}
