package io.stave.engine.write;

import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.PointReads;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.VersionedValue;
import io.stave.engine.write.Write.Condition;
import org.jspecify.annotations.Nullable;

/**
 * Determines the expiry of a put, which may be inherited from the previous value ({@link WriteOptions#keepExpiry()}).
 * That value may be pending: a hot key nearly always has a pending write, which a conditional put must match.
 */
public final class PutExpiry {

    private final WriteQueue queue;
    private final ReadPath reads;
    private final ExpiryClock clock;

    public PutExpiry(WriteQueue queue, ReadPath reads, ExpiryClock clock) {
        this.queue = queue;
        this.reads = reads;
        this.clock = clock;
    }

    /** Performs a conditional put. Returns its version, or 0 if the condition failed. */
    public interface Put {
        long write(Condition condition, long expectedVersion, long expiry);
    }

    /**
     * Runs {@code put} with its expiry. An unconditional put that keeps the expiry becomes a compare-and-set loop,
     * which retries if the key changes after its expiry was read.
     */
    public long write(KeyBytes key, Condition condition, long expectedVersion, WriteOptions writeOptions, Put put) {
        if (condition != Condition.ALWAYS || !writeOptions.keepExpiry()) {
            return put.write(condition, expectedVersion, expiry(key, expectedVersion, writeOptions));
        }
        long version;
        do {
            VersionedValue now = latest(key);
            version = !now.isPresent()
                    ? put.write(Condition.VERSION, 0, clock.expiry(writeOptions))
                    : put.write(Condition.VERSION, now.version(), now.expiry());
        } while (version == 0);
        return version;
    }

    /**
     * Returns the expiry of a put.
     *
     * @param expectedVersion the version that the put replaces; 0 if the key must be absent or the put is unconditional
     */
    public long expiry(KeyBytes key, long expectedVersion, WriteOptions writeOptions) {
        if (writeOptions.keepExpiry() && expectedVersion != 0) {
            VersionedValue now = latest(key);
            if (now.version() == expectedVersion) {
                return now.expiry();
            }
        }
        return clock.expiry(writeOptions);
    }

    /** Returns the record that a change of the expiry rewrites, or null if the key is absent. */
    public PointReads.@Nullable Stored stored(KeyBytes key) {
        PendingWrites.Found pending = pendingPut(key, true);
        byte[] value = pending == null ? null : pending.value();
        return pending == null || value == null
                ? reads.points().stored(key)
                : new PointReads.Stored(value, false, pending.sequence());
    }

    private VersionedValue latest(KeyBytes key) {
        PendingWrites.Found pending = pendingPut(key, false);
        if (pending != null) {
            return new VersionedValue(null, pending.sequence(), pending.expiry(), null);
        }
        Fingerprint fingerprint = reads.fingerprint(key);
        ObservedVersion now = reads.points().observe(fingerprint.high, fingerprint.low, key, false);
        return now == null || clock.expired(now.expiry()) ? VersionedValue.ABSENT : VersionedValue.of(null, now);
    }

    /** Any other pending write fails the condition, and is published by the time of the retry. */
    private PendingWrites.@Nullable Found pendingPut(KeyBytes key, boolean withValue) {
        PendingWrites.Found found = queue.pending().find(reads.fingerprint(key), key, withValue);
        return found != null && found.isReadable() && !found.tombstone() && !clock.expired(found.expiry())
                ? found
                : null;
    }
}
