package io.stave.engine.query.range;

import io.stave.StaveException;
import io.stave.engine.common.Worker;
import io.stave.engine.query.rangeindex.FillPacer;
import io.stave.engine.query.rangeindex.RangeIndex;
import io.stave.engine.storage.Storage;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Fills the range index where scans have missed it, on the {@code stave-index} worker. Scans only report where they
 * have met a gap, and earn the credit that fills spend ({@link FillPacer}).
 *
 * <p>A fill normally reads one leaf. Once many scans have missed, and while the index grows into free memory, it is a
 * <em>bulk fill</em>: it reads thousands of keys on both sides of the miss, with one seek for each side. Thread-safe.
 */
public final class IndexFiller {

    /** Installing this many holds the publication lock for about 100 µs. */
    private static final int BULK_LEAVES = 48;

    private static final int MAX_QUEUED = 16;

    private record Miss(Bounds scan, LiveKeys keys) {}

    private final RangeIndex index;
    private final FillPacer pacer;
    private final Worker worker;
    private final AtomicLong growth;
    private final Queue<Miss> queued = new ArrayBlockingQueue<>(MAX_QUEUED);

    public IndexFiller(Storage store, RangeIndex index) {
        this.index = index;
        this.growth = store.counters.indexGrowth;
        this.pacer = index.pacer();
        this.worker = store.worker("stave-index", this::fillNext);
    }

    RangeIndex index() {
        return index;
    }

    /** Records that the rest of a scan starts in a gap. */
    void missed(Bounds scan, LiveKeys keys) {
        if (pacer.mayFill() && queued.offer(new Miss(scan, keys))) {
            worker.wake();
        }
    }

    private long fillNext() {
        Miss miss = pacer.mayFill() ? queued.poll() : null;
        if (miss == null) {
            queued.clear();
            return Worker.UNTIL_WOKEN;
        }
        long start = pacer.now();
        long before = index.bytes();
        boolean evicts = !index.memory().hasRoom();
        boolean bulk = index.memory().hasSpareRoom() && pacer.allowsBulk(before);
        try {
            if (!evicts || index.memory().evict()) {
                fillAround(miss, bulk);
            }
        } catch (IOException | StaveException | OutOfMemoryError e) {
            // Scans meet the failure themselves, if it concerns them.
        }
        boolean grew = index.bytes() > before;
        pacer.filled(start, evicts, bulk && grew);
        if (grew && (bulk || pacer.isStarting())) {
            growth.incrementAndGet();
        }
        return 0;
    }

    private void fillAround(Miss miss, boolean bulk) throws IOException {
        boolean descending = miss.scan.descending();
        byte[] bound = descending ? miss.scan.to() : miss.scan.from();
        fill(miss.keys, bound, descending, bulk ? BULK_LEAVES : 1);
        if (bulk && bound != null && bound.length > 0 && index.memory().hasSpareRoom()) {
            fill(miss.keys, bound, !descending, BULK_LEAVES);
        }
    }

    private void fill(LiveKeys keys, byte @Nullable [] bound, boolean before, int leaves) throws IOException {
        try (RangeIndex.Fill fill = index.beginFill(bound, before, leaves)) {
            if (fill != null) {
                fill.install(keys.readLeaves(fill, before));
            }
        }
    }

    /** Waits for the current fill. */
    public void close() {
        worker.close();
    }
}
