package io.stave.engine.write;

import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.Write.Condition;
import org.jspecify.annotations.Nullable;

/**
 * Determines the expiry of a put, which may be inherited from the previous value ({@link WriteOptions#keepExpiry()}).
 */
public final class PutExpiry {

    private final ReadPath reads;
    private final ExpiryClock clock;

    public PutExpiry(ReadPath reads, ExpiryClock clock) {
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
            ObservedVersion now = observe(key);
            version = now == null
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
            ObservedVersion now = observe(key);
            if (now != null && now.version() == expectedVersion) {
                return now.expiry();
            }
        }
        return clock.expiry(writeOptions);
    }

    private @Nullable ObservedVersion observe(KeyBytes key) {
        Fingerprint fingerprint = reads.fingerprint(key);
        ObservedVersion now = reads.points().observe(fingerprint.high, fingerprint.low, key, false);
        return now == null || clock.expired(now.expiry()) ? null : now;
    }
}
