package io.stave.cli.inspect;

import io.stave.cli.common.KeySpaces;
import io.stave.cli.inspect.StoreFindings.Span;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Sums up the keys and bytes of each key space, in bounded memory. */
final class KeySpaceTotals {

    /**
     * Keys that merely contain a zero byte can look like any number of spaces. Beyond this, the smaller half is
     * dropped.
     */
    private static final int MAX_TRACKED = 20_000;

    private static final int MAX_NAME_LENGTH = 255;
    private static final int MAX_REPORTED = 10;

    /**
     * One random key in 400, such as a UUID, seems to have a space. So a space is omitted if the entries outside all
     * spaces are this many times larger.
     */
    private static final int NOISE_RATIO = 1000;

    private final Map<String, Span> totals = new HashMap<>();
    private long bytesOutside;

    void add(byte[] key, long bytes) {
        String name = KeySpaces.nameOf(key);
        if (name == null || name.length() > MAX_NAME_LENGTH) {
            bytesOutside += bytes;
            return;
        }
        totals.merge(
                name, new Span(name, 1, bytes), (sum, one) -> new Span(name, sum.count() + 1, sum.bytes() + bytes));
        if (totals.size() > MAX_TRACKED) {
            bySize().skip(MAX_TRACKED / 2).toList().forEach(small -> totals.remove(small.name()));
        }
    }

    /** Returns null if there is no key space. */
    @Nullable
    List<Span> largest() {
        List<Span> largest = bySize().limit(MAX_REPORTED)
                .filter(space -> space.bytes() > bytesOutside / NOISE_RATIO)
                .toList();
        return largest.isEmpty() ? null : largest;
    }

    private Stream<Span> bySize() {
        return totals.values().stream()
                .sorted(Comparator.comparingLong(Span::bytes).reversed().thenComparing(Span::name));
    }
}
