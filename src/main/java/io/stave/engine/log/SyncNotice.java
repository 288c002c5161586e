package io.stave.engine.log;

import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.SegmentAppender;
import io.stave.engine.storage.Storage;
import java.util.Map;

/**
 * Tells readers in other processes at once how far the log is synced. This precedes the deletion of a blob: until the
 * next sync marker, no refresh would show them the record that has replaced it.
 */
public final class SyncNotice {

    private final ActiveLog log;
    private final ManifestEditor manifestEditor;
    private final StoreLog logger;

    public SyncNotice(Storage store, ActiveLog log) {
        this.log = log;
        this.manifestEditor = store.manifestEditor;
        this.logger = store.logger;
    }

    /**
     * Appends a sync marker, or uses the MANIFEST if the segment takes none. Leader only, right after an fsync.
     *
     * @return false if that has stopped the store. It does not throw, since the group is durable and visible
     */
    public boolean write() {
        try {
            mark();
            return true;
        } catch (StoreFailedException e) {
            return false;
        }
    }

    private void mark() {
        Map<Long, Long> synced = log.forcedLengths();
        log.appendSyncMarker();
        boolean marked = true;
        for (SegmentAppender appender : log.unsealed()) {
            Long length = synced.get(appender.segment().id());
            if (length != null) {
                marked = appender.marked() >= length; // a marker also covers the earlier segments
            }
        }
        if (!marked) {
            writeToManifest();
        }
    }

    /** As {@link #write}, once there is no leader. Throws only if the store stops. */
    public void writeToManifest() {
        try {
            manifestEditor.synced(log.forcedLengths());
        } catch (StoreIOException | StoreFullException e) {
            // The write is committed, and deleting its old blob may be the only way to make room.
            logger.debug("readers will see the last writes only with the next sync marker", e);
        }
    }
}
