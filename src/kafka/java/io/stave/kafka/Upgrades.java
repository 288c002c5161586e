package io.stave.kafka;

import io.stave.Entry;
import java.util.Arrays;

/**
 * The changes of {@link Format} that a store has been through. No value is rewritten: its version tells in which format
 * it was written, and a read adds what is missing. As with RocksDB, that is the timestamp -1 and no headers.
 *
 * @param timestampsSince values with a lower version lack a timestamp
 * @param headersSince values with a lower version lack headers
 */
record Upgrades(long timestampsSince, long headersSince) {
    static final Upgrades NONE = new Upgrades(0, 0);

    /** Adds a change from one format to a later one, which applies to all values below this version. */
    Upgrades with(Format from, Layout to, long version) {
        boolean timestamps = from == Format.PLAIN && to.kind() != Layout.Kind.SESSION;
        return new Upgrades(
                timestamps ? version : timestampsSince, to.format() == Format.HEADERS ? version : headersSince);
    }

    boolean any() {
        return timestampsSince > 0 || headersSince > 0;
    }

    /** Returns the value of an entry in the current format. */
    byte[] value(Entry entry) {
        int headers = entry.version() < headersSince ? 1 : 0;
        int prefix = headers + (entry.version() < timestampsSince ? Long.BYTES : 0);
        if (prefix == 0) {
            return entry.value();
        }
        byte[] value = new byte[prefix + entry.value().length];
        Arrays.fill(value, headers, prefix, (byte) -1);
        System.arraycopy(entry.value(), 0, value, prefix, entry.value().length);
        return value;
    }
}
