package io.stave.compare.report;

import io.stave.compare.application.ApplicationMetric;
import io.stave.compare.application.Engine;
import io.stave.compare.result.Spread;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** Collects the rounds of {@code ./bench applications}, and formats them like the tables of a {@link Comparison}. */
public final class ApplicationTable {
    private final int keys;
    private final Map<Engine, List<Map<String, Double>>> rounds = new EnumMap<>(Engine.class);

    /** Creates an empty table for the given number of orders and counters. */
    public ApplicationTable(int keys) {
        this.keys = keys;
    }

    /** Adds one round of one store. */
    public void add(Engine engine, Map<String, Double> results) {
        rounds.computeIfAbsent(engine, unused -> new ArrayList<>()).add(results);
    }

    /** {@return the table and its legend} Both stores need at least one round. */
    public String markdown() {
        StringBuilder table = new StringBuilder("\n");
        table.append(Text.row(Text.count(keys) + " orders and counters", Engine.STAVE.title(), Engine.SQLITE.title()));
        table.append("|---|--:|--:|\n");
        for (ApplicationMetric metric : ApplicationMetric.values()) {
            table.append(row(metric));
        }
        return table + "\n"
                + Text.paragraph("Each result is the median of its rounds, with minimum and maximum in parentheses."
                        + " The ratio says how many times better Stave's result is; **bold** results are better than"
                        + " Stave's. " + Comparison.UNSETTLED + " marks a rate during which the JIT compiler was still"
                        + " busy for more than " + Unit.SHARE.text(Comparison.MAX_COMPILING_SHARE) + " of the time.");
    }

    private String row(ApplicationMetric metric) {
        double ratio = unit(metric)
                .advantage(
                        spread(Engine.STAVE, metric.name()).median(),
                        spread(Engine.SQLITE, metric.name()).median());
        String sqlite = cell(Engine.SQLITE, metric) + ", " + Text.times(ratio);
        return Text.row(metric.title(), cell(Engine.STAVE, metric), ratio < 1 ? "**" + sqlite + "**" : sqlite);
    }

    private String cell(Engine engine, ApplicationMetric metric) {
        boolean unsettled = unit(metric) == Unit.RATE
                && spread(engine, metric.compilingShare()).median() > Comparison.MAX_COMPILING_SHARE;
        return unit(metric).text(spread(engine, metric.name())) + (unsettled ? " " + Comparison.UNSETTLED : "");
    }

    private Spread spread(Engine engine, String result) {
        return Spread.of(
                rounds.get(engine).stream().map(round -> round.get(result)).toList());
    }

    private static Unit unit(ApplicationMetric metric) {
        return switch (metric.kind()) {
            case RATE -> Unit.RATE;
            case SECONDS -> Unit.SECONDS;
            case BYTES -> Unit.BYTES;
        };
    }
}
