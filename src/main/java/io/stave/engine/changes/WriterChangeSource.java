package io.stave.engine.changes;

import io.stave.StaveException;
import io.stave.engine.changes.ChangeSource.DurableState;
import io.stave.engine.changes.ChangeSource.Part;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentAppender;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Supplies the change feed of a store that this process has open for writing. */
public final class WriterChangeSource implements ChangeSource {

    private final ReadPath reads;
    private final LongSupplier published;
    private final LongSupplier assigned;
    private final ActiveLog log;
    private final Runnable sync;
    private final ManifestEditor manifestEditor;
    private final ChangeRetention retention;
    private final ChangeSignal changeSignal;
    private final BackgroundErrorHandler errorHandler;
    private final StoreLog logger;

    /**
     * {@code published} supplies the highest sequence that is visible to readers, {@code assigned} the highest of all.
     */
    public WriterChangeSource(
            ReadPath reads,
            LongSupplier published,
            LongSupplier assigned,
            ActiveLog log,
            Runnable sync,
            ManifestEditor manifestEditor,
            ChangeSignal signal,
            BackgroundErrorHandler errorHandler) {
        this.reads = reads;
        this.published = published;
        this.assigned = assigned;
        this.log = log;
        this.sync = sync;
        this.manifestEditor = manifestEditor;
        this.retention = manifestEditor.retention();
        this.changeSignal = signal;
        this.errorHandler = errorHandler;
        this.logger = new StoreLog(reads.directory().path());
    }

    @Override
    public void follow() {
        if (retention.follow(published.getAsLong())) {
            installManifest();
        }
    }

    private void installManifest() {
        try {
            manifestEditor.noteFollowed();
        } catch (StaveException e) {
            // At worst, a follower is rejected after a crash.
            logger.debug("could not record change feed activity in the MANIFEST", e);
        }
    }

    @Override
    public DurableState now() {
        List<Segment> before;
        List<Segment> segments = reads.segments();
        long version;
        // Retry until the list is stable. It must contain every write up to the version, and no merge may have dropped
        // one of them in favor of a later write.
        do {
            before = segments;
            version = published.getAsLong();
            segments = reads.segments();
        } while (!segments.equals(before));
        // Newest first. The log is synced in order, so everything before a synced record is then also seen as synced.
        List<Part> parts = new ArrayList<>();
        for (int i = segments.size() - 1; i >= 0; i--) {
            Part part = part(segments.get(i));
            parts.add(part);
            if (part.sealed()) {
                version = Math.max(
                        version, part.segment().maxSequence()); // records are published before their segment is sealed
            }
        }
        return new DurableState(version, parts);
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    private Part part(Segment segment) {
        if (segment.state() != Segment.State.SEALED) {
            for (SegmentAppender appender : log.unsealed()) {
                if (appender.segment() == segment) {
                    return new Part(segment, false, appender.forced());
                }
            }
        }
        // Either it was sealed concurrently, or it was just created and has no published records.
        boolean sealed = segment.state() == Segment.State.SEALED;
        return new Part(segment, sealed, sealed ? segment.length() : SegmentHeader.LENGTH);
    }

    @Override
    public long from() {
        return retention.from();
    }

    @Override
    public long newest() {
        return assigned.getAsLong();
    }

    @Override
    public long visible() {
        return published.getAsLong();
    }

    @Override
    public History history() {
        if (manifestEditor.epochPending() && !errorHandler.failed()) {
            installManifest();
        }
        return manifestEditor.history();
    }

    @Override
    public boolean sync() {
        if (errorHandler.failed()) {
            return false;
        }
        sync.run();
        return true;
    }

    @Override
    public void wake() {
        changeSignal.changed();
    }

    @Override
    public <T> @Nullable T await(Supplier<@Nullable T> look, long nanos) {
        return changeSignal.await(look, nanos);
    }
}
