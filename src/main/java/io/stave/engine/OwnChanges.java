package io.stave.engine;

import io.stave.StaveException;
import io.stave.engine.changes.ChangeSource;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.ChangeSignal;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentAppender;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.log.ActiveLog;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.ManifestEditor;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The changes of a store that this process writes. */
final class OwnChanges implements ChangeSource {

    private final ReadPath reads;
    private final LongSupplier published;
    private final ActiveLog log;
    private final Runnable sync;
    private final ManifestEditor manifestEditor;
    private final ChangeRetention retention;
    private final ChangeSignal news;
    private final BackgroundErrorHandler health;
    private final StoreLog storeLog;

    /** The changes of a store in which everything up to {@code published} is visible. */
    OwnChanges(
            ReadPath reads,
            LongSupplier published,
            ActiveLog log,
            Runnable sync,
            ManifestEditor manifestEditor,
            ChangeSignal news,
            BackgroundErrorHandler health) {
        this.reads = reads;
        this.published = published;
        this.log = log;
        this.sync = sync;
        this.manifestEditor = manifestEditor;
        this.retention = manifestEditor.retention();
        this.news = news;
        this.health = health;
        this.storeLog = new StoreLog(reads.directory().path());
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
            // At worst a follower is refused after a crash.
            health.notReported(e);
            storeLog.debug("the MANIFEST does not record that the store is followed", e);
        }
    }

    @Override
    public Moment now() {
        List<Segment> before;
        List<Segment> segments = reads.segments();
        long version;
        // These segments must have all writes up to the version, and no merge may have dropped one for a later write.
        do {
            before = segments;
            version = published.getAsLong();
            segments = reads.segments();
        } while (!segments.equals(before));
        // Newest first: the log is synced in order, so whatever precedes a synced record is then seen as synced.
        List<Part> parts = new ArrayList<>();
        for (int i = segments.size() - 1; i >= 0; i--) {
            Part part = part(segments.get(i));
            parts.add(part);
            if (part.sealed()) {
                version = Math.max(version, part.segment().maxSequence()); // published before it was sealed
            }
        }
        return new Moment(version, parts);
    }

    private Part part(Segment segment) {
        if (segment.state() != Segment.State.SEALED) {
            for (SegmentAppender appender : log.unsealed()) {
                if (appender.segment() == segment) {
                    return new Part(segment, false, appender.forced());
                }
            }
        }
        // It may have been sealed meanwhile. If not, it was created just now, and nothing in it is published.
        boolean sealed = segment.state() == Segment.State.SEALED;
        return new Part(segment, sealed, sealed ? segment.length() : SegmentHeader.LENGTH);
    }

    @Override
    public long from() {
        return retention.from();
    }

    @Override
    public long newest() {
        return published.getAsLong();
    }

    @Override
    public long visible() {
        return published.getAsLong();
    }

    @Override
    public History history() {
        if (manifestEditor.epochPending() && !health.failed()) {
            installManifest();
        }
        return manifestEditor.history();
    }

    @Override
    public void sync() {
        if (!health.failed()) {
            sync.run();
        }
    }

    @Override
    public void wake() {
        news.changed();
    }

    @Override
    public <T> @Nullable T await(Supplier<@Nullable T> look, long nanos) {
        return news.await(look, nanos);
    }
}
