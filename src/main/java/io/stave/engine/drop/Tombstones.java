package io.stave.engine.drop;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Collects the tombstones of several steps, and writes them as one request. Not thread-safe. */
final class Tombstones {

    private final ReadPath reads;
    private final WriteQueue queue;
    private final int enough;
    private final AtomicLong writtenBytes;
    private final boolean mayBorrow;

    /** Drops may overlap, and a key needs only one. */
    private final Map<ByteBuffer, KeyBytes> keys = new LinkedHashMap<>();

    private final List<Runnable> whenWritten = new ArrayList<>();
    private long bytes;

    /**
     * A request is written as soon as it has {@code enough} records. Their lengths are added to {@code writtenBytes}.
     *
     * @param mayBorrow whether requests may use the disk space that is reserved for merges
     */
    Tombstones(ReadPath reads, WriteQueue queue, int enough, AtomicLong writtenBytes, boolean mayBorrow) {
        this.mayBorrow = mayBorrow;
        this.writtenBytes = writtenBytes;
        this.enough = enough;
        this.reads = reads;
        this.queue = queue;
    }

    /** Adds the tombstones of a step. {@code written} runs once they are published. */
    void add(HiddenKeys step, Runnable written) {
        for (KeyBytes key : step.keys()) {
            keys.put(ByteBuffer.wrap(key.array()), key);
            bytes += key.length();
        }
        whenWritten.add(written);
        if (keys.size() >= enough || bytes > WriteRequest.LARGE) {
            write();
        }
    }

    /** A key that has been put since the drop needs no tombstone, and must not get one. */
    void write() {
        List<KeyBytes> absent = new ArrayList<>(keys.values());
        Location at = new Location();
        while (!absent.isEmpty()) {
            WriteRequest request = WriteRequest.purge(absent, reads);
            submit(request);
            if (request.applied()) {
                absent.forEach(key -> writtenBytes.addAndGet(RecordFormat.length(key.length(), 0, false)));
                break;
            }
            absent.remove(request.result().failedCondition());
            absent.removeIf(key -> {
                Fingerprint fingerprint = reads.fingerprint(key);
                return reads.findWhileOpen(fingerprint.high, fingerprint.low, key, at);
            });
        }
        whenWritten.forEach(Runnable::run);
        whenWritten.clear();
        keys.clear();
        bytes = 0;
    }

    /** Writes the ends of drops whose tombstones are all published. */
    void end(List<Drop> finished) {
        submit(WriteRequest.end(finished));
        writtenBytes.addAndGet((long) finished.size() * RecordFormat.length(0, Long.BYTES, false));
    }

    private void submit(WriteRequest request) {
        request.mayBorrow(mayBorrow);
        long unused = queue.write(request);
    }
}
