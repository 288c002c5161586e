package io.stave.cli.inspect;

import io.stave.Stats;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.stats.StatsText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Produces a store's statistics as a flat map with the names used in the STATS file, either from that file or from a
 * {@link Stats} record.
 */
public final class FlatStats {

    private FlatStats() {}

    /** Reads the STATS file. Returns null if it is missing or incomplete. */
    public static @Nullable Map<String, Object> read(Path store) throws IOException {
        List<String> lines;
        try {
            lines = Files.readAllLines(store.resolve(StoreFiles.STATS));
        } catch (NoSuchFileException e) {
            return null;
        }
        if (lines.isEmpty()
                || !lines.get(0).equals(StatsText.HEADER)
                || !lines.get(lines.size() - 1).equals(StatsText.TRAILER)) {
            return null;
        }
        Map<String, Object> metrics = new LinkedHashMap<>();
        for (String line : lines.subList(1, lines.size() - 1)) {
            int space = line.indexOf(' ');
            if (space > 0) {
                metrics.put(line.substring(0, space), value(line.substring(space + 1)));
            }
        }
        return metrics;
    }

    private static Object value(String text) {
        if (text.equals("true") || text.equals("false")) {
            return Boolean.valueOf(text);
        }
        try {
            return text.contains(".") ? (Object) Double.valueOf(text) : (Object) Long.valueOf(text);
        } catch (NumberFormatException e) {
            return text;
        }
    }

    /** Flattens a {@link Stats} record. */
    static Map<String, Object> of(Stats stats) {
        Map<String, Object> metrics = new LinkedHashMap<>();
        StatsText.forEach("", stats, (name, value) -> metrics.put(name, plain(value)));
        return metrics;
    }

    private static Object plain(@Nullable Object value) {
        return value instanceof Number || value instanceof Boolean ? value : String.valueOf(value);
    }
}
