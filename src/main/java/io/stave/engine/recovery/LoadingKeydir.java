package io.stave.engine.recovery;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintLookup;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.NewestRecord;
import io.stave.engine.keydir.RecordOrder;
import java.util.List;
import java.util.function.Consumer;

/**
 * A keydir that is in use while it is still being filled. A lookup combines the table with the hints that are not
 * loaded yet, and the highest sequence wins (I3). Writes go straight to the table, where they win over every loaded
 * record.
 *
 * <pre>
 *   loader                                   reader
 *   offer all entries of a hint, flush       p = pending
 *   remove the hint from pending             look in the table
 *   …                                        pending != p: start again
 *   pending is empty: drop the tombstones    look in those hints of p that may hold a newer record
 * </pre>
 *
 * Every record is therefore in the table or in {@code p}. The second read of {@code pending} keeps a reader from
 * combining an old put in a hint with a table whose tombstones are already gone.
 *
 * <p>A write does not search the hints, so it reports the previous location only if that was in the table. The live
 * bytes still add up: the loader counts a record that it offers too late as garbage.
 */
final class LoadingKeydir implements Keydir {

    /** A sealed segment whose hint is not loaded yet. */
    record Pending(ListedSegment segment, HintLookup hint) {}

    private final KeydirFiller<?> filler;
    private final Keydir table;
    private final Consumer<Pending> awaitLoaded;

    /** By descending maximum sequence. Replaced under the monitor. */
    private volatile List<Pending> pending;

    private volatile boolean filled;

    /** {@code awaitLoaded} returns when a segment has left {@link #pending}, and throws if it never will. */
    LoadingKeydir(KeydirFiller<?> filler, List<Pending> newestFirst, Consumer<Pending> awaitLoaded) {
        this.filler = filler;
        this.table = filler.keydir();
        this.pending = List.copyOf(newestFirst);
        this.awaitLoaded = awaitLoaded;
    }

    List<Pending> pending() {
        return pending;
    }

    /** All records of the segment are in the table. */
    synchronized void loaded(Pending segment) {
        pending = pending.stream().filter(other -> other != segment).toList();
    }

    /** The filler has finished, so the table alone answers lookups. */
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

    /** Returns false if a hint was damaged; its segment is loaded by then, and the lookup must start again. */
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
                            Location.pack(entry.offset(), entry.recordLength(), flags));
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

    // The callers of the following methods have waited for the load.

    @Override
    public boolean removeIf(long high, int low, Key key, int segment, int offset, Location previous) {
        return complete().removeIf(high, low, key, segment, offset, previous);
    }

    @Override
    public boolean replace(long high, int low, Key key, int segment, int offset, int newSegment, int newOffset) {
        return complete().replace(high, low, key, segment, offset, newSegment, newOffset);
    }

    @Override
    public void forEach(int flags, Consumer<Location> visitor) {
        complete().forEach(flags, visitor);
    }

    @Override
    public long count() {
        return complete().count();
    }

    private Keydir complete() {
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
