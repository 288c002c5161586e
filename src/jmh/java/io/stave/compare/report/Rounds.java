package io.stave.compare.report;

import io.stave.compare.application.Engine;
import io.stave.compare.result.Spread;
import io.stave.compare.work.Results;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** The rounds of Stave and one other store, formatted like the tables of a {@link Comparison}. */
public final class Rounds {
    private final Engine other;
    private final Map<Engine, List<Map<String, Double>>> rounds = new EnumMap<>(Engine.class);

    /** Starts without any round. A table needs at least one of each store. */
    public Rounds(Engine other) {
        this.other = other;
    }

    public List<Engine> engines() {
        return List.of(Engine.STAVE, other);
    }

    /** Adds one round of one store. */
    public void add(Engine engine, Map<String, Double> results) {
        rounds.computeIfAbsent(engine, unused -> new ArrayList<>()).add(results);
    }

    Spread spread(Engine engine, String result) {
        return Spread.of(
                rounds.get(engine).stream().map(round -> round.get(result)).toList());
    }

    String heading(String title) {
        return "\n" + Text.row(title, Engine.STAVE.title(), other.title()) + "|---|--:|--:|\n";
    }

    String row(String title, String result, Unit unit) {
        return Text.row(title, cell(Engine.STAVE, result, unit), otherCell(result, unit));
    }

    /** Has the ratio, and is bold if Stave loses. */
    String otherCell(String result, Unit unit) {
        double ratio = unit.advantage(
                spread(Engine.STAVE, result).median(), spread(other, result).median());
        String text = cell(other, result, unit) + ", " + Text.times(ratio);
        return ratio < 1 ? "**" + text + "**" : text;
    }

    String cell(Engine engine, String result, Unit unit) {
        String compiling = Results.compilingShareOf(result);
        boolean unsettled = rounds.get(engine).get(0).containsKey(compiling)
                && spread(engine, compiling).median() > Comparison.MAX_COMPILING_SHARE;
        return unit.text(spread(engine, result)) + (unsettled ? " " + Comparison.UNSETTLED : "");
    }
}
