package io.stave.engine.query.secondary;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.query.range.CandidateKeys;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.RangeSource;
import io.stave.engine.query.range.ScanView;
import io.stave.engine.query.range.SortedKeys;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.SegmentFile;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The {@link RangeSource} of a read-only store's snapshot. Each candidate is looked up in the snapshot's reads. */
final class FrozenKeys implements RangeSource {

    private final ReadPath reads;

    /** Refers to the snapshot, so that it is not reported as leaked while only a cursor is in use. */
    private final ScanView view;

    private final Supplier<SortedKeys> newKeys;
    private final AtomicReference<@Nullable SortedKeys> sorted = new AtomicReference<>();

    /** No refresh of the store may be applied meanwhile. */
    FrozenKeys(LiveKeys store, ReadPath reads, ScanView view) {
        this.reads = reads;
        this.view = view;
        this.newKeys = store.sorted().forSnapshot(segment -> SegmentFile.ofFrozen(reads, segment));
    }

    @Override
    public void ensureOpen() {
        reads.ensureOpen();
    }

    @Override
    public CandidateKeys open(Bounds bounds, Set<String> damaged) throws IOException {
        ensureOpen(); // a closed snapshot's segments count as replaced, which makes the cursor call this again
        SortedKeys keys = sorted.updateAndGet(known -> known == null ? newKeys.get() : known);
        try {
            return Objects.requireNonNull(keys).merge(reads.drops(), () -> view, bounds, damaged);
        } catch (CorruptionException e) {
            throw reads.context().events().corruption(e);
        }
    }

    @Override
    public boolean contains(CandidateKeys keys) {
        return counted(reads.points().contains(KeyBytes.of(keys.key())));
    }

    @Override
    public @Nullable Entry entry(CandidateKeys keys, @Nullable Extent ahead) {
        Entry entry = reads.points().getEntry(KeyBytes.of(keys.key()), ahead);
        return counted(entry != null) ? entry : null;
    }

    private boolean counted(boolean present) {
        if (!present) {
            reads.points().forgetMiss();
        }
        return present;
    }

    @Override
    public boolean accepts(CandidateKeys keys, Entry early) {
        return false;
    }

    @Override
    public ReadAhead readAhead() {
        return reads.ahead();
    }
}
