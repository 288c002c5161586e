package io.stave.engine.write;

import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.Write.Condition;
import org.jspecify.annotations.Nullable;

/** Finds the expiry of a put, also if it is to keep that of the old value: {@link WriteOptions#keepExpiry()}. */
public final class PutExpiry {

    private final ReadPath reads;
    private final ExpiryClock clock;

    public PutExpiry(ReadPath reads, ExpiryClock clock) {
        this.reads = reads;
        this.clock = clock;
    }

    /** Writes a put on a condition; returns its version, or 0 if the condition did not hold. */
    public interface Put {
        long write(Condition condition, long expectedVersion, long expiry);
    }

    /**
     * Runs {@code put} with its expiry. An unconditional put that keeps the expiry becomes a conditional one: it is
     * written only if the key has not changed since its expiry was read, and tried again otherwise.
     */
    public long write(KeyBytes key, Condition condition, long expectedVersion, WriteOptions how, Put put) {
        if (condition != Condition.ALWAYS || !how.keepExpiry()) {
            return put.write(condition, expectedVersion, expiry(key, expectedVersion, how));
        }
        long version;
        do {
            ObservedVersion now = observe(key);
            version = now == null
                    ? put.write(Condition.VERSION, 0, clock.expiry(how))
                    : put.write(Condition.VERSION, now.version(), now.expiry());
        } while (version == 0);
        return version;
    }

    /**
     * Returns the expiry of a put.
     *
     * @param expectedVersion the version that the put is applied to; 0 if the key must be absent, or there is no
     *     condition
     */
    public long expiry(KeyBytes key, long expectedVersion, WriteOptions how) {
        if (how.keepExpiry() && expectedVersion != 0) {
            ObservedVersion now = observe(key);
            if (now != null && now.version() == expectedVersion) {
                return now.expiry();
            }
        }
        return clock.expiry(how);
    }

    private @Nullable ObservedVersion observe(KeyBytes key) {
        Fingerprint fingerprint = reads.fingerprint(key);
        ObservedVersion now = reads.observe(fingerprint.high, fingerprint.low, key, false);
        return now == null || clock.expired(now.expiry()) ? null : now;
    }
}
