package io.stave.server.cluster;

import io.stave.Distribution;
import io.stave.RecoveryReport;
import io.stave.Stats;
import io.stave.internal.Records;
import io.stave.internal.Statistic;
import java.lang.reflect.Method;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Combines the statistics of two stores as each {@link Statistic} declares. */
final class StatsSum {

    private static final Comparator<RecoveryReport> BY_SEVERITY =
            Comparator.comparingInt((RecoveryReport one) -> one.cuts().size()).thenComparing(RecoveryReport::duration);

    /** Whether only the counters of the second store count. */
    private final boolean closed;

    private StatsSum(boolean closed) {
        this.closed = closed;
    }

    static Stats of(Stats one, Stats other) {
        return new StatsSum(false).records(Stats.class, one, other);
    }

    /** Adds the counters of a closed store, but not its gauges. */
    static Stats withClosed(Stats one, Stats closed) {
        return new StatsSum(true).records(Stats.class, one, closed);
    }

    private <R> R records(Class<R> type, Object a, Object b) {
        return Records.create(
                type,
                accessor -> values(
                        accessor,
                        Objects.requireNonNull(Records.get(accessor, a)),
                        Objects.requireNonNull(Records.get(accessor, b))));
    }

    private Object values(Method accessor, Object a, Object b) {
        Statistic declared = accessor.getAnnotation(Statistic.class);
        if (declared != null) {
            return closed && declared.kind() != Statistic.Kind.COUNTER
                    ? a
                    : numbers(a, b, declared.kind() == Statistic.Kind.MAX);
        } else if (a instanceof Distribution distribution) {
            return distributions(distribution, (Distribution) b);
        } else if (a instanceof List<?> list) {
            return closed
                    ? a
                    : Stream.concat(list.stream(), ((List<?>) b).stream()).toList();
        } else if (a instanceof RecoveryReport report) {
            return closed || BY_SEVERITY.compare(report, (RecoveryReport) b) >= 0 ? a : b;
        } else if (a instanceof Instant time) {
            return time.isAfter((Instant) b) ? a : b;
        }
        return records(accessor.getReturnType(), a, b);
    }

    private static Object numbers(Object a, Object b, boolean highest) {
        if (a instanceof Long one) {
            return highest ? Math.max(one, (Long) b) : one + (Long) b;
        } else if (a instanceof Integer one) {
            return highest ? Math.max(one, (Integer) b) : one + (Integer) b;
        } else if (a instanceof Double one) {
            return highest ? Math.max(one, (Double) b) : one + (Double) b;
        }
        return (Boolean) a || (Boolean) b;
    }

    /** The samples are integers. Without rounding, their sum could decrease slightly when a store is closed. */
    private Distribution distributions(Distribution a, Distribution b) {
        long count = a.count() + b.count();
        long sum = Math.round(a.mean() * a.count()) + Math.round(b.mean() * b.count());
        Distribution gauges = closed ? a : b;
        return new Distribution(
                count,
                count == 0 ? 0 : (double) sum / count,
                Math.max(a.median(), gauges.median()),
                Math.max(a.p99(), gauges.p99()),
                Math.max(a.max(), gauges.max()));
    }
}
