package io.stave.cli.common;

import io.stave.internal.Bounds;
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
        return Bounds.between(
                lowest, to == null ? Bounds.endOfPrefix(keys.storedPrefix(prefix)) : keys.storedPrefix(to));
    }
}
