package io.stave.crashtest;

import io.stave.Durability;
import io.stave.crashtest.Recording.Moment;
import io.stave.crashtest.WorkloadJournal.Event;
import io.stave.engine.Engine;
import io.stave.engine.changes.ChangeSource;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.segments.SegmentAppender;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Makes the {@link Recording} in a child JVM, called by the rules of {@code record.btm}. It can also kill the JVM in a
 * given {@link CrashState}, to confirm what a replay has found.
 *
 * <p>This is the kit's only class that uses the engine. Children run on the class path, where that is accessible. The
 * store calls in while holding its own locks, so nothing here may wait for the store.
 */
final class Recorder {

    /** How long a write is held back for the reports that preceded it in the recording. */
    private static final long HOLD_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** How long a write is held back while its caller runs on, and how much time all callers may waste that way. */
    private static final long HEAD_START_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final long TOTAL_HEAD_START_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long POLL_NANOS = TimeUnit.MICROSECONDS.toNanos(100);

    /** A write that has been admitted to the queue. */
    private record Request(CallSite site, int records, Durability durability, Thread caller) {}

    private static volatile @Nullable Recorder installed;

    private final Path directory;
    private final Path store;
    private final RecordedFiles files;
    private final WorkloadJournal journal;
    private final CrashState killAt;
    private final long origin = System.nanoTime();

    // Guarded by this. Writes are named by their first sequence.
    private final List<Recording.Write> writes = new ArrayList<>();
    private final List<Recording.Report> reports = new ArrayList<>();
    private final Map<String, Recording.Blob> blobs = new HashMap<>();
    private final Map<CallSite, CallSite> sites = new HashMap<>();
    private final Map<Long, Request> queued = new HashMap<>();
    private final Map<Long, Request> unpublished = new HashMap<>();
    private final TreeMap<Long, Integer> numbers = new TreeMap<>(Map.of(0L, 0));
    private final Set<Long> uploads = new HashSet<>();
    private final Set<ByteBuffer> blobKeys = new HashSet<>();
    private final ContentDigest contents = new ContentDigest();
    private final SyncTracker syncs = new SyncTracker();
    private long lastQueued;
    private int visible;
    private int manifests;

    // Write leader only.
    private long wastedNanos;

    private Recorder(Path directory, WorkloadJournal journal, CrashState killAt) throws IOException {
        this.directory = directory;
        this.store = Application.store(directory);
        this.files = RecordedFiles.in(directory);
        this.journal = journal;
        this.killAt = killAt;
    }

    /** Starts to record. Call it before the store is opened. */
    static Recorder install(Path directory, WorkloadJournal journal, CrashState killAt) throws IOException {
        Recorder recorder = new Recorder(directory, journal, killAt);
        installed = recorder;
        return recorder;
    }

    static Recorder get() {
        return Objects.requireNonNull(installed);
    }

    /** Called under the write queue's lock, so in the order of the log. */
    synchronized void admitted(long sequence, int records, Durability durability) {
        CallSite site = shared(CallSite.current(CallSite.Call.WRITE));
        queued.put(sequence, new Request(site, records, durability, Thread.currentThread()));
        lastQueued = sequence;
        if (durability.isSync()) {
            syncs.request(sequence);
        }
    }

    /** A request to fsync all earlier writes counts if it stems from a call of the application. */
    synchronized void syncRequested() {
        boolean called = StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE)
                .walk(frames -> frames.map(StackWalker.StackFrame::getDeclaringClass)
                        .anyMatch(type -> type == Engine.class || ChangeSource.class.isAssignableFrom(type)));
        if (called && !WriteTracer.isMerging()) {
            syncs.request(lastQueued);
        }
    }

    /** The group is in the file, but no thread knows that yet. */
    void appended(GroupRecords group, SegmentAppender appender) throws IOException, InterruptedException {
        letRunOn(record(group, appender));
    }

    /**
     * Holds a group back until its callers block. One that does not wait for its write then always reports it too
     * early, and not only if it wins a race with the store.
     */
    private void letRunOn(Set<Thread> callers) {
        long start = nanos();
        callers.remove(Thread.currentThread());
        while (wastedNanos < TOTAL_HEAD_START_NANOS && callers.stream().anyMatch(Recorder::isRunning)) {
            if (nanos() - start >= HEAD_START_NANOS) {
                wastedNanos += HEAD_START_NANOS;
                return;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** A thread that sleeps or waits for a monitor may be about to report. Waiting for a future parks it. */
    static boolean isRunning(Thread thread) {
        Thread.State state = thread.getState();
        return state == Thread.State.RUNNABLE
                || state == Thread.State.BLOCKED
                || (state == Thread.State.TIMED_WAITING && LockSupport.getBlocker(thread) == null);
    }

    /** Returns the callers of the group's writes. */
    @SuppressWarnings("ByteBufferBackingArray") // the keys wrap whole arrays
    private synchronized Set<Thread> record(GroupRecords group, SegmentAppender appender)
            throws IOException, InterruptedException {
        Set<Thread> callers = new HashSet<>();
        Map<Integer, Bounds> drops = new HashMap<>();
        group.dropped().forEach(drop -> drops.put(drop.index(), drop.range()));
        for (int first = 0; first < group.count(); ) {
            if (!group.changesKey(first) && !drops.containsKey(first)) {
                first++; // the store finishes a drop, which changes no contents
                continue;
            }
            if (!killAt.powerCut() && writes.size() == killAt.writes()) {
                killBefore(group, first, appender);
            }
            long sequence = group.sequence(first);
            Request request = Objects.requireNonNull(queued.remove(sequence), "the write was not seen to begin");
            int last = first + request.records - 1;
            for (int i = first; i <= last; i++) {
                Bounds dropped = drops.get(i);
                if (dropped == null) {
                    apply(group, i, sequence);
                } else {
                    contents.drop(dropped.from(), dropped.to());
                    blobKeys.removeIf(key -> dropped.contains(key.array()));
                }
            }
            writes.add(new Recording.Write(
                    request.site,
                    now(),
                    manifests,
                    appender.segment().name(),
                    group.offset(first),
                    end(group, last),
                    contents.value()));
            numbers.put(sequence, writes.size());
            unpublished.put(sequence, request);
            callers.add(request.caller);
            first = last + 1;
        }
        if (hasReachedEarlyKill()) {
            kill();
        }
        return callers;
    }

    private boolean hasReachedEarlyKill() {
        return killAt.early() && writes.size() == killAt.writes() && reports.size() == killAt.done();
    }

    private static long end(GroupRecords group, int record) {
        return (long) group.offset(record) + group.length(record);
    }

    private void apply(GroupRecords group, int record, long write) throws IOException {
        byte[] key = group.copyKey(record);
        BlobReference blob = group.blob(record);
        boolean replacesBlob = blobKeys.remove(ByteBuffer.wrap(key));
        if (blob != null || replacesBlob) {
            syncs.request(write); // the store promises this in every mode
        }
        boolean expires = group.expiry(record) != RecordFormat.NO_EXPIRY;
        if (!group.isPut(record)) {
            contents.delete(key);
        } else if (blob == null) {
            contents.put(key, expires, group.copyValue(record));
        } else {
            blobKeys.add(ByteBuffer.wrap(key));
            blobs.putIfAbsent(blob.file(), new Recording.Blob(blob.file(), writes.size() + 1, Integer.MAX_VALUE));
            try (InputStream value = Files.newInputStream(store.resolve(blob.file()))) {
                value.skipNBytes(FileHeader.LENGTH);
                contents.put(key, expires, value, blob.length());
            }
        }
    }

    /** Kills the JVM as if the group had been written only up to this record. */
    private void killBefore(GroupRecords group, int record, SegmentAppender appender)
            throws IOException, InterruptedException {
        boolean unused = Thread.interrupted(); // the wait would fail, and the JVM is about to be killed
        long deadline = nanos() + HOLD_NANOS;
        while (reports.size() < killAt.done() && nanos() < deadline) {
            TimeUnit.NANOSECONDS.timedWait(this, deadline - nanos());
        }
        int length = (int) (end(group, group.count() - 1) - group.offset(record));
        appender.write(ByteBuffer.allocate(length), group.offset(record));
        kill();
    }

    private void kill() throws IOException {
        save();
        journal.add(Event.FINISHED, "");
        Runtime.getRuntime().halt(0);
    }

    synchronized void synced() {
        syncs.synced(numbers.lastKey());
    }

    /** From now on, the application can tell that the appended writes have completed. */
    synchronized void publishing() {
        visible = writes.size();
        unpublished.forEach((sequence, request) -> {
            if (request.durability.isInterval()) {
                syncs.promiseAt(
                        sequence, nanos() + request.durability.interval().toNanos());
            }
        });
        unpublished.clear();
    }

    /** The application can tell that the log is durable up to this sequence. */
    synchronized void promised(long sequence) {
        syncs.promise(Math.min(sequence, numbers.lastKey()));
    }

    synchronized void done(CallSite site, String operation) {
        int durable = numbers.floorEntry(syncs.durable(nanos())).getValue();
        reports.add(new Recording.Report(shared(site), now(), operation, Math.max(visible, durable), durable));
        notifyAll();
        if ((killAt.powerCut() && reports.size() == killAt.done()) || hasReachedEarlyKill()) {
            try {
                kill();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    synchronized void installed(Manifest manifest) throws IOException {
        Map<String, Long> listed = new HashMap<>();
        for (ListedSegment segment : manifest.segments()) {
            long length = segment.isSealed() ? RecordedFiles.WHOLE : SegmentHeader.LENGTH;
            listed.put(SegmentNames.segment(segment.id()), length);
            if (segment.isSealed()) {
                listed.put(HintFile.name(segment.id()), length);
            }
        }
        files.keepManifest(store, ++manifests, listed);
    }

    synchronized void created(String name) {
        BlobNames.parseUpload(name).ifPresent(uploads::add);
    }

    synchronized void deleting(String name) throws IOException {
        Path file = store.resolve(name);
        if (RecordedFiles.holdsData(file)) {
            files.keep(file);
        }
        BlobNames.parseUpload(name).ifPresent(uploads::remove);
        blobs.computeIfPresent(name, (unused, blob) -> new Recording.Blob(name, blob.first(), writes.size()));
    }

    synchronized void save() throws IOException {
        files.keepAll(store);
        new Recording(writes, reports, new ArrayList<>(blobs.values())).save(directory);
    }

    private Moment now() {
        Map<String, Long> lengths = new HashMap<>();
        for (long id : uploads) {
            // The journal decides which chunks count, so the blob may already hold later ones.
            lengths.put(
                    BlobNames.upload(id),
                    store.resolve(BlobNames.upload(id)).toFile().length());
            lengths.put(BlobNames.blob(id), Long.MAX_VALUE);
        }
        return new Moment(writes.size() + (long) reports.size(), System.currentTimeMillis(), Map.copyOf(lengths));
    }

    private long nanos() {
        return System.nanoTime() - origin;
    }

    /** Equal sites share one instance, because a site can take kilobytes. */
    private CallSite shared(CallSite site) {
        return sites.computeIfAbsent(site, unused -> site);
    }
}
