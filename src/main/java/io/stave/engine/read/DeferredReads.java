package io.stave.engine.read;

import io.stave.CorruptionException;
import io.stave.StaveException;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.PerThread;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import io.stave.engine.spi.NonBlockingReads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** Locates records on the calling thread, and reads the cold ones on another. Thread-safe. */
final class DeferredReads implements NonBlockingReads {

    /** A longer load might evict its own pages before they are read. */
    private static final long MAX_LOAD_BYTES = 64 << 20;

    private static final PerThread<RecordReader> READER = new PerThread<>(RecordReader::new);

    private final ReadPath path;
    private final ReaderEpoch epoch;
    private final ExpiryClock clock;
    private final EventDispatcher events;
    private final Counters counters;

    /** Separate statistics, so that the callers' ordinary reads, which are all cached, stay unchecked. */
    private final ColdReads cold = new ColdReads();

    DeferredReads(ReadPath path, ReadContext store, Counters counters) {
        this.path = path;
        this.epoch = store.epoch();
        this.clock = store.clock();
        this.events = store.events();
        this.counters = counters;
    }

    private record ColdRecord(long high, Segment segment, Mapping mapping, Location at) {}

    /** Returns null if the key is absent, cached or a blob's. The caller is inside the epoch. */
    private @Nullable ColdRecord locateCold(byte[] bytes) {
        KeyBytes key = KeyBytes.of(bytes);
        Fingerprint fingerprint = path.fingerprint(key);
        Location at = new Location();
        try {
            ReadPath.View view = path.view();
            if (!view.find(fingerprint.high, fingerprint.low, key, at) || (at.flags & Location.BLOB) != 0) {
                return null;
            }
            Segment segment = view.segmentOf(at);
            Mapping mapping = segment.mapping();
            return !path.cached().contains(fingerprint.high, segment, at.offset)
                            && cold.check(mapping, at.offset, at.length)
                    ? new ColdRecord(fingerprint.high, segment, mapping, at)
                    : null;
        } catch (StaveException e) {
            return null; // the ordinary read reports it
        }
    }

    @Override
    public <R> @Nullable CompletableFuture<@Nullable R> readIfCold(byte[] key, Decoder<R> decoder, Executor executor) {
        return cold.mayBeCold() ? defer(key, decoder, executor) : null;
    }

    private <R> @Nullable CompletableFuture<@Nullable R> defer(byte[] key, Decoder<R> decoder, Executor executor) {
        long now = clock.now(); // before the lookup, so that a record cannot expire after it was overwritten
        CompletableFuture<@Nullable R> result = new CompletableFuture<>();
        // An executor that fails to start a thread may still have queued the task. Only one side may leave the epoch.
        AtomicBoolean claimed = new AtomicBoolean();
        boolean deferred = false;
        int slot = epoch.enter();
        try {
            ColdRecord record = locateCold(key);
            if (record != null) {
                executor.execute(() -> {
                    try {
                        if (claimed.compareAndSet(false, true)) {
                            result.complete(readAndExit(record, key, now, decoder, slot));
                        }
                    } catch (RuntimeException | Error e) {
                        result.completeExceptionally(e);
                    }
                });
                deferred = true;
            }
        } catch (RejectedExecutionException | OutOfMemoryError e) {
            // The caller reads for itself (I11).
        } finally {
            if (!deferred && claimed.compareAndSet(false, true)) {
                epoch.exit(slot);
            }
        }
        return deferred ? result : null;
    }

    private <R> @Nullable R readAndExit(ColdRecord record, byte[] key, long now, Decoder<R> decoder, int slot) {
        try {
            Object jfrEvent = events.beginOperation();
            path.warmUp.missed(record.mapping);
            byte[] fetched = cold.fetch(record.mapping, record.at.offset, record.at.length);
            events.ended(jfrEvent, "read");
            path.cached().countDiskRead(record.segment, record.at.offset, record.at.length);
            path.cached().add(record.high, record.segment, record.at.offset, fetched);
            decoder.beforeCopy();
            RecordReader reader = READER.get();
            try (RecordReader.Loan loan = reader.lend(record.segment, record.at, fetched, KeyBytes.of(key))) {
                boolean expired = reader.expiry() != RecordFormat.NO_EXPIRY && reader.expiry() <= now;
                (expired ? counters.misses : counters.hits).increment();
                return expired ? null : decoder.decode(loan.value(), loan.sequence());
            }
        } catch (CorruptionException e) {
            throw events.corruption(e.withKey(key));
        } finally {
            epoch.exit(slot);
        }
    }

    @Override
    public @Nullable CompletableFuture<?> loadIfCold(List<byte[]> keys, Executor executor) {
        for (int i = 0; i < keys.size(); i++) {
            if (cold.mayBeCold() && !coldRecords(keys.subList(i, i + 1)).isEmpty()) {
                try {
                    return CompletableFuture.runAsync(() -> load(keys), executor);
                } catch (RejectedExecutionException | OutOfMemoryError e) {
                    return null;
                }
            }
        }
        return null;
    }

    private void load(List<byte[]> keys) {
        List<ColdRecord> records = coldRecords(keys);
        path.warmUp.missed(records, ColdRecord::mapping);
        // File reads need no epoch.
        ParallelReads.run(records.size(), i -> {
            ColdRecord record = records.get(i);
            path.cached().countDiskRead(record.segment, record.at.offset, record.at.length);
            if (path.cached().isOn()) {
                cache(record, cold.fetch(record.mapping, record.at.offset, record.at.length));
            } else {
                cold.load(record.mapping, record.at.offset, record.at.length);
            }
        });
    }

    /** The reads that follow will find the record in the page cache, and so would not offer it. */
    private void cache(ColdRecord record, byte @Nullable [] bytes) {
        int slot = epoch.enter();
        try {
            if (!path.isClosed()) {
                path.cached().add(record.high, record.segment, record.at.offset, bytes);
            }
        } finally {
            epoch.exit(slot);
        }
    }

    private List<ColdRecord> coldRecords(List<byte[]> keys) {
        List<ColdRecord> records = new ArrayList<>();
        long bytes = 0;
        int slot = epoch.enter();
        try {
            for (int i = 0; i < keys.size() && bytes < MAX_LOAD_BYTES; i++) {
                ColdRecord record = locateCold(keys.get(i));
                if (record != null) {
                    records.add(record);
                    bytes += record.at.length;
                }
            }
        } finally {
            epoch.exit(slot);
        }
        return records;
    }
}
