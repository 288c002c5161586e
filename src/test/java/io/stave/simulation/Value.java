package io.stave.simulation;

import io.stave.Entry;
import io.stave.Transaction;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** The model's record of a put. */
final class Value {

    static final long NO_EXPIRY = 0;

    final byte[] bytes;
    final long expiry;

    /** Its version is between these, since a transaction does not say in which order it writes. */
    final long minVersion;

    final long maxVersion;

    /** Whether it had expired before the clock was set back, so that it may be gone. */
    boolean lapsed;

    Value(byte[] bytes, long expiry, long minVersion, long maxVersion) {
        this.bytes = bytes;
        this.expiry = expiry;
        this.minVersion = minVersion;
        this.maxVersion = maxVersion;
    }

    static Value of(Entry entry) {
        return new Value(entry.value(), expiry(entry.expiry()), entry.version(), entry.version());
    }

    static long expiry(@Nullable Instant instant) {
        return instant == null ? NO_EXPIRY : instant.toEpochMilli();
    }

    /** A transaction reads its own puts whatever their expiry. */
    boolean isExpiredAt(long millis) {
        return expiry != NO_EXPIRY && expiry <= millis && maxVersion != Transaction.UNCOMMITTED_VERSION;
    }

    boolean hasVersion(long version) {
        return minVersion <= version && version <= maxVersion;
    }

    static String describe(byte @Nullable [] bytes, long version, long expiry) {
        return (bytes == null ? "present" : bytes.length + " bytes")
                + (version == 0 ? "" : " v" + version)
                + (expiry == NO_EXPIRY ? "" : " until " + (expiry - VirtualScheduler.START.toEpochMilli()) + " ms");
    }

    @Override
    public String toString() {
        return describe(bytes, maxVersion, expiry) + (lapsed ? ", lapsed" : "");
    }
}
