package io.stave.cli.common;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that restrict a listing to some keys. */
public final class RangeOptions {

    @Option(
            names = "--prefix",
            paramLabel = "KEY",
            description = "Print only keys that start with this: text, or '0x' and hexadecimal digits.")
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
    public @Nullable Bounds bounds(StoreCommand command, SpaceOption space, ByteEncoding form) {
        byte[] begin = command.key(prefix, form);
        byte[] first = command.key(from, form);
        byte[] end = command.key(to, form);
        if (begin != null && (first != null || end != null)) {
            throw command.usage("--prefix cannot be combined with --from or --to");
        }
        if (begin == null && first == null && end == null && !space.isSelected()) {
            return null;
        }
        byte[] common = space.stored(begin == null ? new byte[0] : begin);
        byte[] lowest = first == null ? common : space.stored(first);
        return new Bounds(lowest.length == 0 ? null : lowest, end == null ? after(common) : space.stored(end));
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
