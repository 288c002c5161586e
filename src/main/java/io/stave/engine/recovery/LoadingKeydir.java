package io.stave.engine.recovery;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintLookup;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.NewestRecord;
import io.stave.engine.keydir.RecordOrder;
import java.util.List;
import java.util.function.Consumer;

/**
 * A keydir that serves requests while it is still being loaded. A lookup consults both the table and the hint files
 * that are not loaded yet, and the highest sequence wins (I3). Writes go straight to the table, where they win over any
 * loaded record.
 *
 * <pre>
 *   loader                                   reader
 *   offer all entries of a hint, flush       p = pending
 *   remove the hint from pending             search the table
 *   …                                        retry if pending != p
 *   pending is empty: drop the tombstones    search the hints in p that may hold a newer record
 * </pre>
 *
 * Every record is therefore in the table or in {@code p}. Rereading {@code pending} stops a reader from combining an
 * old put from a hint file with a table whose tombstones have already been dropped.
 *
 * <p>Writes do not search the hint files, so they report a previous location only if it was already in the table. Live
 * byte counts still end up exact, because the loader counts an already superseded record as garbage.
 */
final class LoadingKeydir implements KeyDirectory {

    /** A sealed segment whose hint is not loaded yet. */
    record Pending(ListedSegment segment, HintLookup hint) {}

    private final KeydirFiller<?> filler;
    private final KeyDirectory table;
    private final Consumer<Pending> awaitLoaded;

    /** In descending order of maximum sequence. Replaced under the monitor. */
    private volatile List<Pending> pending;

    private volatile boolean filled;

    /** {@code awaitLoaded} blocks until a segment has left {@link #pending}, and throws if it never will. */
    LoadingKeydir(KeydirFiller<?> filler, List<Pending> newestFirst, Consumer<Pending> awaitLoaded) {
        this.filler = filler;
        this.table = filler.keydir();
        this.pending = List.copyOf(newestFirst);
        this.awaitLoaded = awaitLoaded;
    }

    List<Pending> pending() {
        return pending;
    }

    /** Records that all of a segment's entries are in the table. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    synchronized void loaded(Pending segment) {
        pending = pending.stream().filter(other -> other != segment).toList();
    }

    /** Records that the filler has finished, so that lookups use only the table. */
    void filled() {
        filled = true;
    }

    @Override
    public boolean find(long high, int low, Key key, Location out) {
        return filled ? table.find(high, low, key, out) : findWhileLoading(high, low, key, out);
    }

    private boolean findWhileLoading(long high, int low, Key key, Location out) {
        byte[] bytes = new byte[key.length()];
        key.copyTo(bytes);
        while (true) {
            List<Pending> hints = pending;
            NewestRecord newest = new NewestRecord();
            filler.lookUp(high, low, key, newest);
            if (pending == hints && search(hints, high, bytes, newest)) {
                return newest.locate(out);
            }
        }
    }

    /** Returns false if a hint file was corrupt. Its segment has been loaded by then, and the lookup must retry. */
    private boolean search(List<Pending> hints, long high, byte[] key, NewestRecord newest) {
        KeyFilter.Probe probe = new KeyFilter.Probe(high);
        for (Pending each : hints) {
            if (newest.isNewerThan(each.segment.maxSequence())) {
                break;
            }
            try {
                HintCursor entry = each.hint.find(probe, key);
                if (entry != null) {
                    int flags = RecordLoader.locationFlags(entry.kind(), entry.hasExpiry());
                    newest.offer(
                            RecordOrder.of(entry.sequence(), entry.tombstone()),
                            (int) each.segment.id(),
                            Location.pack((int) entry.offset(), entry.length(), flags));
                }
            } catch (BadHintException e) {
                awaitLoaded.accept(each);
                return false;
            }
        }
        return true;
    }

    @Override
    public long prefetch(long high) {
        return table.prefetch(high);
    }

    @Override
    public boolean put(long high, int low, Key key, int segment, int offset, int length, int flags, Location previous) {
        return table.put(high, low, key, segment, offset, length, flags, previous);
    }

    @Override
    public boolean remove(long high, int low, Key key, Location previous) {
        return table.remove(high, low, key, previous);
    }

    // Callers of the following methods must have waited for the load.

    @Override
    public boolean removeIf(long high, int low, Key key, int segment, int offset, Location previous) {
        return complete().removeIf(high, low, key, segment, offset, previous);
    }

    @Override
    public boolean replace(
            long high, int low, Key key, int segment, int offset, int newSegment, int newOffset, int newLength) {
        return complete().replace(high, low, key, segment, offset, newSegment, newOffset, newLength);
    }

    @Override
    public void forEach(int flags, Consumer<Location> visitor) {
        complete().forEach(flags, visitor);
    }

    @Override
    public long count() {
        return complete().count();
    }

    private KeyDirectory complete() {
        if (!filled) {
            throw new IllegalStateException("the keydir is still loading");
        }
        return table;
    }

    @Override
    public long bytes() {
        return table.bytes();
    }

    @Override
    public double load() {
        return table.load();
    }

    /** Also releases the hints that were never loaded. */
    @Override
    public void close() {
        pending.forEach(each -> each.hint.release());
        table.close();
    }
}
