package io.stave.engine.log;

import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.Failures;
import io.stave.engine.common.Histogram;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Leadership;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentAppender;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.agrona.CloseHelper;
import org.jspecify.annotations.Nullable;

/**
 * The tail of the log: the active segment, and full segments that have not been sealed yet.
 *
 * <p>Only the write leader appends and rolls; any thread may call {@link #force}. Segments are fsynced from oldest to
 * newest, so a record never becomes durable before an earlier one (I1).
 */
public final class ActiveLog implements AutoCloseable {

    private final StoreDirectory directory;
    private final ManifestEditor manifestEditor;
    private final LiveSegments segments;
    private final BackgroundErrorHandler errorHandler;
    private final DiskSpace space;
    private final SegmentSizing sizing;
    private final int groupLimit;
    private final SegmentPreallocator next;
    private final HintProducer hints;
    private final Sealer sealer;
    private final Histogram forceNanos;
    private final Counters counters;
    private final EventDispatcher events;

    // Oldest first; the last one is the active segment, if there is one.
    private final CopyOnWriteArrayList<SegmentAppender> unsealed = new CopyOnWriteArrayList<>();

    private final Leadership leadership;

    /** Whether the last standalone sync marker could not be written. */
    volatile boolean markerFailed;

    // Leader only.
    private final HintBudget budget = new HintBudget();
    private @Nullable SegmentAppender active;
    private @Nullable SegmentAppender predecessor;

    /** The preallocated segment that was still unused when the log was closed. Closing thread only. */
    private @Nullable SegmentAppender unused;

    public ActiveLog(Storage store, long segmentLength, HintProducer hints, Sealer sealer) {
        this.leadership = store.leadership;
        this.directory = store.directory;
        this.manifestEditor = store.manifestEditor;
        this.segments = store.segments;
        this.errorHandler = store.errorHandler;
        this.space = store.space;
        this.sizing = store.sizing;
        this.groupLimit = (int) Math.min(
                GroupRecords.CAPACITY, Math.max(0, Math.min(segmentLength, sizing.maxLength()) - SegmentHeader.LENGTH));
        this.next = new SegmentPreallocator(store);
        this.hints = hints;
        this.sealer = sealer;
        this.forceNanos = store.counters.forceNanos;
        this.counters = store.counters;
        this.events = store.events;
    }

    /** The maximum size of a group in bytes, chosen so that it fits into one segment. */
    public int groupLimit() {
        return groupLimit;
    }

    /** See {@link DiskSpace#isLow}. Leader only. */
    public boolean diskIsLow() {
        return space.isLow();
    }

    /**
     * Appends a group and returns the segment it was written to. A sync marker is prepended if more has been fsynced
     * since the last one. On failure, either the group is removed from the file or the store is stopped.
     *
     * @param forced whether the group will be fsynced next
     * @param urgentBytes how much of it may use the disk space that is reserved for deletes
     * @param loan how much of that may use the space that is reserved for merges
     */
    public Segment append(GroupRecords group, boolean forced, long urgentBytes, long loan) {
        assert leadership.isHeld();
        try {
            return admitAndAppend(group, forced, urgentBytes, loan);
        } finally {
            space.appended();
        }
    }

    private Segment admitAndAppend(GroupRecords group, boolean forced, long urgentBytes, long loan) {
        SegmentAppender appender;
        long bytes = (long) group.bytes() + RecordFormat.HEADER_LENGTH;
        try {
            long listed = ManifestFile.lengthOfDrops(group.dropped().size(), group.dropBytes());
            space.admit(
                    bytes,
                    group.hintBytes() + space.growthForDrops(ManifestEditor.DROP_COPIES * listed),
                    bytesToCopy(group),
                    group.puts() == 0 ? Long.MAX_VALUE : urgentBytes,
                    loan);
            appender = reserve(group, bytes);
            if (!space.isLow()) {
                appender.zeroAhead(bytes); // a nearly full disk needs the space for records
            }
        } catch (IOException e) {
            throw failed(e);
        }
        int from = markSynced(appender, group.buffer()) ? 0 : GroupRecords.FIRST;
        group.appendedAt(appender.position() - from);
        writeChecksums(group, appender);
        try {
            write(group, appender, from, forced);
        } catch (IOException e) {
            throw undo(appender, bytes, failed(e));
        }
        confirmLock(); // some writes are acknowledged without an fsync
        account(group, appender, from);
        hints.note(group);
        budget.appended(group.count(), group.hintBytes(), group.bytes());
        return appender.segment();
    }

    /** What a merge may have to copy in order to reclaim one of the records. */
    private static long bytesToCopy(GroupRecords group) {
        long bytes = 0;
        for (int i = group.nextKey(0); i < group.count(); i = group.nextKey(i + 1)) {
            bytes += group.isPut(i) ? group.length(i) : 0;
        }
        return group.count() > 1 ? bytes : 0;
    }

    private StaveException failed(IOException e) {
        String doing = "appending to " + directory.path();
        if (e instanceof NoSpaceException) {
            space.refused();
            String advice = space.advice().unusualRemedy();
            if (advice != null) {
                return new StoreFullException(doing, " The write was undone." + advice, e);
            }
        }
        return Failures.translate(doing, e, errorHandler);
    }

    private SegmentAppender reserve(GroupRecords group, long bytes) throws IOException {
        SegmentAppender appender = appenderFor(group, bytes);
        try {
            appender.reserve(bytes);
        } catch (IOException e) {
            if (!appender.isFileLost()) {
                throw e;
            }
            leaveLostFiles(); // a file without a name cannot be mapped
            appender = appenderFor(group, bytes);
            appender.reserve(bytes);
        }
        return appender;
    }

    private SegmentAppender appenderFor(GroupRecords group, long bytes) throws IOException {
        long firstSequence = group.sequence(0);
        if (group.hasDropRecords() && (active == null || !active.header().allowsDrops())) {
            switchToDropFormat();
        }
        SegmentAppender current = active;
        if (current == null) {
            return beginNext(firstSequence);
        }
        if (!budget.admits(group.count(), group.hintBytes()) || (!current.fits(bytes) && !extend(current, bytes))) {
            roll();
            return beginNext(firstSequence);
        }
        if (!next.requested() && !current.isEmpty() && (current.halfFull() || next.behind())) {
            // An empty segment may still be dropped, so no header may name it as its predecessor.
            next.prepare(current.segment().id(), firstSequence, nextLength());
        }
        return current;
    }

    /**
     * An older release would take a drop for a torn write, or ignore it. So first the MANIFEST changes its version, and
     * the log then continues in a segment of the new version, which no older MANIFEST lists.
     */
    private void switchToDropFormat() {
        manifestEditor.allowDrops();
        SegmentAppender outdated = next.takeIf(prepared -> !prepared.header().allowsDrops());
        if (outdated != null) {
            unsealed.add(outdated); // the sealer removes an empty segment
        }
        if (outdated != null || active != null) {
            roll();
        }
    }

    /**
     * Extends a full segment instead of rolling, if the append is large or the next segment is still being created.
     * Returns whether {@code bytes} now fit.
     */
    private boolean extend(SegmentAppender full, long bytes) {
        if (!space.mayExtendTo(full.position() + bytes)) {
            return false;
        }
        return full.stretch(bytes, sizing.ofGroups(bytes))
                || (next.inProgress() && full.stretch(bytes, Math.min(full.maxCapacity(), sizing.maxLength())));
    }

    private long nextLength() {
        return Math.min(budget.segmentLength(), space.tight() ? sizing.now() : sizing.ofLog());
    }

    /** Makes the next segment the active one. */
    private SegmentAppender beginNext(long firstSequence) throws IOException {
        Object jfrEvent = events.beginRoll();
        long started = Platform.nanoTime();
        budget.awaitSealer();
        SegmentAppender last = predecessor;
        long lastId = last == null ? 0 : last.segment().id();
        long lastLength = last == null ? 0 : last.position();
        long length = nextLength();
        SegmentAppender appender = next.get(lastId, firstSequence, length);
        appender.begin(firstSequence, lastId, lastLength, length);
        next.used();
        segments.add(appender.segment());
        unsealed.add(appender);
        hints.begin(appender.segment().id());
        active = appender;
        events.rolled(
                jfrEvent,
                appender.segment().name(),
                last == null ? null : last.segment().name(),
                lastLength,
                Platform.nanoTime() - started);
        return appender;
    }

    /** Closes the active segment for background sealing. The next append starts a new one. Leader only. */
    public void roll() {
        assert leadership.isHeld();
        closeActive();
    }

    /** Like {@link #roll}, for a checkpoint, which is likely to recur before a segment is half full. Leader only. */
    public void rollEarly() {
        if (active != null) {
            active.endEarly();
        }
        next.stayAhead();
        roll();
    }

    private void closeActive() {
        SegmentAppender last = active;
        if (last != null) {
            active = null;
            if (!last.isEmpty()) {
                // An empty segment is dropped, and its link is never synced.
                predecessor = last;
            }
        }
        budget.rolled(sealer.seal(List.copyOf(unsealed), this::sealed));
    }

    /**
     * Writes a sync marker at the start of the buffer if more has been fsynced since the last one (I4). A segment's
     * first marker also certifies all earlier segments, so it is withheld until those are fully synced.
     */
    private boolean markSynced(SegmentAppender appender, ByteBuffer buffer) {
        long forced = appender.forced();
        if (forced <= appender.marked() || !forcedBefore(appender)) {
            return false;
        }
        RecordFormat.syncMarker(buffer, 0, forced);
        RecordFormat.writeChecksum(
                buffer,
                0,
                RecordFormat.HEADER_LENGTH,
                RecordFormat.mask(manifestEditor.storeId(), appender.segment().id(), appender.position()));
        return true;
    }

    private boolean forcedBefore(SegmentAppender appender) {
        for (SegmentAppender earlier : unsealed) {
            if (earlier == appender) {
                return true;
            }
            if (earlier.forced() < earlier.segment().length()) {
                return false;
            }
        }
        return true;
    }

    /** Fills in the checksums, which depend on the records' offsets in the segment. */
    private void writeChecksums(GroupRecords group, SegmentAppender appender) {
        for (int i = 0; i < group.count(); i++) {
            int mask = RecordFormat.mask(
                    manifestEditor.storeId(), appender.segment().id(), group.offset(i));
            RecordFormat.writeChecksum(group.buffer(), group.at(i), group.length(i), mask);
        }
    }

    private static void write(GroupRecords group, SegmentAppender appender, int from, boolean forced)
            throws IOException {
        ByteBuffer buffer = group.buffer();
        buffer.limit(group.end()).position(from);
        try {
            if (forced) {
                appender.write(buffer, appender.position());
            } else {
                appender.store(buffer, appender.position());
            }
        } finally {
            buffer.clear();
        }
    }

    private StaveException undo(SegmentAppender appender, long bytes, StaveException failure) {
        if (!errorHandler.failed()) {
            try {
                appender.undo(bytes);
            } catch (IOException e) {
                // Not the append's failure, whose message says that the write was undone.
                StoreIOException fatal = new StoreIOException(
                        "cannot undo a failed append to " + directory.path() + ": " + FileErrors.describe(e), e);
                fatal.addSuppressed(failure);
                return errorHandler.stop(fatal);
            }
        }
        return failure;
    }

    private void account(GroupRecords group, SegmentAppender appender, int from) {
        ByteBuffer buffer = group.buffer();
        if (from == 0) {
            accountMarker(buffer, appender);
        }
        for (int i = 0; i < group.count(); i++) {
            appender.digest().add(RecordFormat.storedChecksum(buffer, group.at(i)));
        }
        if (group.hasDropRecords()) {
            appender.drops().addAll(group.dropChanges(appender.segment().id()));
        }
        appender.segment().hint().addPendingBytes(group.hintBytes());
        int bytes = group.end() - from;
        appender.advance(bytes, group.lastSequence());
        counters.appended(bytes);
    }

    private static void accountMarker(ByteBuffer buffer, SegmentAppender appender) {
        appender.digest().add(RecordFormat.storedChecksum(buffer, 0));
        appender.marked(RecordFormat.sequence(buffer, 0));
    }

    /**
     * Appends a standalone sync marker if more has been fsynced since the last one and no group has carried one. The
     * marker itself is not synced: what it states is true whether or not it survives a crash. Leader only.
     */
    public void appendSyncMarker() {
        assert leadership.isHeld();
        markerFailed = false;
        SegmentAppender appender = active;
        int bytes = RecordFormat.SYNC_MARKER_LENGTH;
        ByteBuffer marker = ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
        if (appender == null || appender.isEmpty() || !markSynced(appender, marker)) {
            return;
        }
        if (!appender.fits(bytes) && !extend(appender, bytes)) {
            roll(); // the MANIFEST will certify the segment instead
            return;
        }
        try {
            appender.reserve(bytes);
        } catch (IOException e) {
            markerFailed = true;
            return;
        }
        try {
            appender.store(marker.duplicate(), appender.position());
        } catch (IOException e) {
            markerFailed = true;
            undoSyncMarker(appender, bytes);
            return;
        }
        accountMarker(marker, appender);
        appender.advance(bytes, appender.segment().maxSequence());
        counters.appended(bytes);
    }

    /** Rolls back a failed marker append (I8). Only readers in other processes are affected by the missing marker. */
    private void undoSyncMarker(SegmentAppender appender, int bytes) {
        try {
            appender.undo(bytes);
        } catch (IOException e) {
            throw errorHandler.stop(e);
        }
    }

    /** Fsyncs everything appended before the call, oldest segment first. A failure stops the store. */
    public void force() {
        for (SegmentAppender appender : unsealed) {
            Object jfrEvent = events.beginForce(appender.forced());
            long started = Platform.nanoTime();
            try {
                if (appender.force()) {
                    forceNanos.add(Platform.nanoTime() - started);
                    if (jfrEvent != null) {
                        events.forced(jfrEvent, appender.segment().name(), appender.forced());
                    }
                }
            } catch (IOException e) {
                throw errorHandler.stop(e);
            }
        }
        confirmLock();
    }

    private void confirmLock() {
        try {
            directory.confirmLock(); // another writer may have recovered the log without these records
        } catch (IOException e) {
            throw errorHandler.stop(e);
        }
    }

    /** Whether another program has deleted or replaced the file of an unsealed segment, or of the next one. */
    public boolean hasLostFile() {
        return next.isFileLost() || unsealed.stream().anyMatch(SegmentAppender::isFileLost);
    }

    /** Continues in a new file. The sealer restores the lost ones, or removes them if they are empty. Leader only. */
    public void leaveLostFiles() {
        SegmentAppender lost = next.takeIf(SegmentAppender::isFileLost);
        if (lost != null) {
            unsealed.add(lost);
        }
        roll();
    }

    /** Writes most of what was appended to the disk, without making it durable. A failure stops the store. */
    void writeBack() {
        for (SegmentAppender appender : unsealed) {
            try {
                appender.writeBack();
            } catch (IOException e) {
                throw errorHandler.stop(e);
            }
        }
    }

    /** Returns the synced length of each non-empty unsealed segment, by id. */
    public Map<Long, Long> forcedLengths() {
        Map<Long, Long> lengths = new HashMap<>();
        for (SegmentAppender appender : unsealed) {
            long forced = appender.forced();
            if (forced > SegmentHeader.LENGTH) {
                lengths.put(appender.segment().id(), forced);
            }
        }
        return lengths;
    }

    /** Submits all unsealed segments for sealing, including any that failed before. There must be no active segment. */
    public void sealRemaining() {
        CompletableFuture<?> unused = sealer.seal(List.copyOf(unsealed), this::sealed);
    }

    /** Called once a segment is sealed and the MANIFEST certifies it. */
    private void sealed(SegmentAppender appender) {
        unsealed.remove(appender);
    }

    /** Rolls for the last time and submits everything for sealing. The preallocated segment is dropped. */
    public void end() {
        unused = next.end();
        closeActive();
        if (unused != null) {
            unsealed.add(unused);
            sealRemaining();
        }
    }

    /** Closes the files. The next open recovers segments that could not be sealed. */
    @Override
    public void close() {
        SegmentAppender left = unused == null ? next.end() : unused;
        if (left != null) {
            unsealed.addIfAbsent(left);
        }
        // Those that were never used are not among the live segments, so nothing else releases their mappings.
        unsealed.stream()
                .filter(SegmentAppender::isEmpty)
                .forEach(empty -> empty.segment().mapping().release());
        hints.close();
        CloseHelper.closeAll(unsealed);
    }

    /** The segments that are not sealed yet, oldest first. */
    public List<SegmentAppender> unsealed() {
        return unsealed;
    }
}
