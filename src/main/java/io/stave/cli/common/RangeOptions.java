package io.stave.cli.common;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that restrict a listing to some keys. */
public final class RangeOptions {

    /** Help text for a {@code --prefix} option. */
    public static final String PREFIX =
            "Print only keys that start with this: text, '0x' and hexadecimal digits, or with --key-type the leading components of a tuple.";

    @Option(names = "--prefix", paramLabel = "KEY", description = PREFIX)
    private @Nullable String prefix;

    @Option(names = "--from", paramLabel = "KEY", description = "Start at this key (inclusive), in key order.")
    private @Nullable String from;

    @Option(names = "--to", paramLabel = "KEY", description = "Stop at this key (exclusive), in key order.")
    private @Nullable String to;

    @Option(names = "--limit", paramLabel = "COUNT", description = "Print at most this many entries.")
    private long limit = Long.MAX_VALUE;

    /** A range of stored keys: {@code from} is inclusive, {@code to} exclusive, and null is unbounded. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Bounds(byte @Nullable [] from, byte @Nullable [] to) {
        public boolean contains(byte[] key) {
            return (from == null || Arrays.compareUnsigned(key, from) >= 0)
                    && (to == null || Arrays.compareUnsigned(key, to) < 0);
        }
    }

    public long limit() {
        return limit;
    }

    /** Returns the selected keys, or null if no option restricts them. Throws the command's usage errors. */
    public @Nullable Bounds bounds(KeyOptions keys) {
        if (prefix != null && (from != null || to != null)) {
            throw keys.usage("--prefix cannot be combined with --from or --to");
        }
        if (prefix == null && from == null && to == null && !keys.space().isSelected()) {
            return null;
        }
        byte[] lowest = keys.storedPrefix(from == null ? prefix : from);
        return new Bounds(
                lowest.length == 0 ? null : lowest,
                to == null ? after(keys.storedPrefix(prefix)) : keys.storedPrefix(to));
    }

    /** The lowest key above all that have the prefix, or null if there is none. */
    private static byte @Nullable [] after(byte[] prefix) {
        for (int last = prefix.length - 1; last >= 0; last--) {
            if (prefix[last] != (byte) 0xFF) {
                byte[] after = Arrays.copyOf(prefix, last + 1);
                after[last]++;
                return after;
            }
        }
        return null;
    }
}
