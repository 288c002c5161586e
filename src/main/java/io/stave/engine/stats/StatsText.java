package io.stave.engine.stats;

import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.internal.Records;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The text format of the STATS file: one name and value per line, between a header and a trailer that reveal a
 * truncated file.
 *
 * <pre>
 *   stave-stats 1
 *   time 2026-01-01T12:00:00.000Z
 *   uptimeNanos 3000000000
 *   keys 1000
 *   space.diskBytes 123456
 *   segments.0000000000000001.seg.liveBytes 4096
 *   end
 * </pre>
 *
 * <p>Names are derived from the record components, so new statistics appear automatically. For lists other than the
 * segments, only the count is written.
 */
public final class StatsText {

    /** The header line. The number is incremented when a name changes its meaning. */
    public static final String HEADER = "stave-stats 1";

    /** The trailer line. */
    public static final String TRAILER = "end";

    private StatsText() {}

    /** Returns the file's content, given the {@link #values} of {@code stats}. */
    static String of(Stats stats, String values) {
        return HEADER + "\ntime " + stats.time() + "\nuptimeNanos " + stats.uptimeNanos() + '\n' + values + TRAILER
                + '\n';
    }

    /**
     * Returns all values except the timestamps, for detecting changes. They are text, because comparing records leaks
     * the class loader on Java 17.
     */
    static String values(Stats stats) {
        StringBuilder text = new StringBuilder(4096);
        forEach("", stats, (name, value) -> {
            if (!name.equals("time") && !name.equals("uptimeNanos")) {
                text.append(name).append(' ').append(value).append('\n');
            }
        });
        return text.toString();
    }

    /** Visits the name and value of each line of a record. */
    public static void forEach(String prefix, Record record, BiConsumer<String, @Nullable Object> line) {
        for (RecordComponent component : record.getClass().getRecordComponents()) {
            String name = prefix + component.getName();
            Object value = Records.get(component.getAccessor(), record);
            if (value instanceof Record inner) {
                forEach(name + '.', inner, line);
            } else if (value instanceof List<?> list) {
                line.accept(name + ".count", list.size());
                for (Object element : list) {
                    if (element instanceof SegmentStats segment) {
                        forEach(name + '.' + segment.fileName() + '.', segment, line);
                    }
                }
            } else {
                line.accept(name, value);
            }
        }
    }
}
