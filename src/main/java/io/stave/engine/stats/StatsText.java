package io.stave.engine.stats;

import io.stave.SegmentStats;
import io.stave.Stats;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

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
final class StatsText {

    /** The header line. The number is incremented when a name changes its meaning. */
    static final String HEADER = "stave-stats 1";

    /** The trailer line. */
    static final String TRAILER = "end";

    private static final List<RecordComponent> COMPARED = Stream.of(Stats.class.getRecordComponents())
            .filter(component -> !Set.of("time", "uptimeNanos").contains(component.getName()))
            .toList();

    private StatsText() {}

    /** Returns the file's content, given the {@link #values} of {@code stats}. */
    static String of(Stats stats, String values) {
        StringBuilder text =
                new StringBuilder(values.length() + 128).append(HEADER).append('\n');
        append(text, "time", stats.time());
        append(text, "uptimeNanos", stats.uptimeNanos());
        return text.append(values).append(TRAILER).append('\n').toString();
    }

    /**
     * Returns all values except the timestamps, for detecting changes. They are text, because comparing records leaks
     * the class loader on Java 17.
     */
    static String values(Stats stats) {
        StringBuilder text = new StringBuilder(4096);
        for (RecordComponent component : COMPARED) {
            append(text, component.getName(), value(component, stats));
        }
        return text.toString();
    }

    private static void append(StringBuilder text, String prefix, Record metrics) {
        for (RecordComponent component : metrics.getClass().getRecordComponents()) {
            append(text, prefix + component.getName(), value(component, metrics));
        }
    }

    private static void append(StringBuilder text, String name, Object value) {
        if (value instanceof Record metrics) {
            append(text, name + '.', metrics);
        } else if (value instanceof List<?> list) {
            appendList(text, name, list);
        } else {
            text.append(name).append(' ').append(value).append('\n');
        }
    }

    private static void appendList(StringBuilder text, String name, List<?> list) {
        text.append(name).append(".count ").append(list.size()).append('\n');
        for (Object element : list) {
            if (element instanceof SegmentStats segment) {
                append(text, name + '.' + segment.fileName() + '.', segment);
            }
        }
    }

    private static Object value(RecordComponent component, Record metrics) {
        try {
            return component.getAccessor().invoke(metrics);
        } catch (IllegalAccessException | InvocationTargetException e) {
            throw new LinkageError("cannot read the statistic " + component, e);
        }
    }
}
