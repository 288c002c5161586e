package io.stave.engine.log;

import io.stave.engine.common.Worker;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.storage.Storage;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Verifies the hint files that an open did not read because the keydir image covers them, and has bad ones rebuilt.
 * Until then, scans and merges that meet a bad one read its segment instead. Thread-safe.
 */
public final class HintCheck implements AutoCloseable {

    /** The pause after a hint, as a multiple of the time that it took. */
    private static final int PAUSE_FACTOR = 4;

    private final Storage store;
    private final KeyHash hash;
    private final Sealer sealer;
    public final Worker worker;
    private final Queue<ListedSegment> unverified = new ConcurrentLinkedQueue<>();
    private final long due;

    public HintCheck(Storage store, Sealer sealer) {
        this.store = store;
        this.hash = store.hash;
        this.sealer = sealer;
        this.due = now() + store.settings.delays().hintCheckNanos();
        this.worker = store.worker("stave-keydir", this::verifyNext);
    }

    /** Checks at once that a segment's hint exists and belongs to it, and later reads all of it. */
    public void add(ListedSegment segment) {
        try {
            SegmentHint.open(store.directory, segment).close();
            unverified.add(segment);
            worker.wake();
        } catch (BadHintException e) {
            rebuild(segment);
        }
    }

    private long verifyNext() {
        long started = now();
        if (started - due < 0) {
            return due - started;
        }
        ListedSegment segment = unverified.poll();
        if (segment == null || store.errorHandler.failed()) {
            return Worker.UNTIL_WOKEN;
        }
        try {
            SegmentHint.verify(store.directory, segment, hash);
        } catch (BadHintException e) {
            rebuild(segment);
        }
        return PAUSE_FACTOR * (now() - started);
    }

    /** The sealer ignores a segment that a merge has replaced meanwhile. */
    private void rebuild(ListedSegment segment) {
        sealer.cleanUpAfterOpen(List.of(), List.of(segment));
    }

    private long now() {
        return store.settings.clock().nanos();
    }

    @Override
    public void close() {
        worker.close();
    }
}
