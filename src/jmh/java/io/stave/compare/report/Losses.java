package io.stave.compare.report;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Peers;
import io.stave.compare.result.Cells;
import io.stave.compare.result.Cells.Row;
import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Run;
import io.stave.compare.result.Spread;
import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.DoubleFunction;
import java.util.stream.Collectors;

/** The table of all results in which another store beats Stave, using each store's fastest write method. */
final class Losses {
    /** Smaller differences are within the run-to-run variation. */
    private static final double CLEARLY = 1.1;

    /** A resource cost, as opposed to a speed; lower is better. */
    private record Cost(String title, String work, String figure, DoubleFunction<String> text) {}

    private static final List<Cost> COSTS = List.of(
            new Cost("Disk after a load", "load", "diskBytes", Text::bytes),
            new Cost("Peak disk usage while overwriting", "overwrite", "diskPeakBytes", Text::bytes),
            new Cost("Bytes written per byte overwritten", "overwrite", "writeAmplification", Text::digits),
            new Cost("Put during a merge, 99th percentile", "merge", "mergingPutP99Micros", Text::micros));

    private final Run run;
    private final Cells cells;
    private final Tables tables;
    private final StringBuilder rows = new StringBuilder();

    Losses(Run run, Cells cells, Tables tables) {
        this.run = run;
        this.cells = cells;
        this.tables = tables;
    }

    /** Writes the table, or a note that it is empty. */
    void write(StringBuilder page) {
        for (Workload work : Workloads.all()) {
            Measure measure = Measure.of(work.name());
            compare(work.title(), work.name(), measure.figure(), measure.moreIsBetter(), measure::text);
        }
        COSTS.forEach(cost -> compare(cost.title, cost.work, cost.figure, false, cost.text));
        page.append(
                rows.isEmpty()
                        ? "No store is ahead in this run.\n"
                        : "| | values | Stave | ahead |\n|---|--:|--:|---|\n" + rows);
        page.append('\n');
    }

    private void compare(String title, String work, String figure, boolean more, DoubleFunction<String> text) {
        boolean cost = !figure.equals(Measure.of(work).figure());
        for (Cell cell : cells.of(work)) {
            Optional<Row> stave = Measure.of(work).best(cells, cell, Peers.STAVE);
            Optional<Spread> ours = stave.flatMap(row -> cells.spread(cell, row, figure));
            List<Map.Entry<Double, String>> ahead = new ArrayList<>();
            for (String peer : run.peers().keySet()) {
                Optional<Row> other = Measure.of(work).best(cells, cell, peer);
                if (ours.isPresent()
                        && other.isPresent()
                        && !peer.startsWith(Peers.STAVE)
                        && !peer.equals(LimitPeer.NAME)) {
                    Optional<Spread> ratio = more
                            ? cells.ratio(cell, other.get(), stave.get(), figure)
                            : cells.ratio(cell, stave.get(), other.get(), figure);
                    ratio.filter(one -> one.median() >= CLEARLY)
                            .ifPresent(one -> ahead.add(Map.entry(
                                    one.median(),
                                    tables.name(peer) + " "
                                            + text.apply(cells.spread(cell, other.get(), figure)
                                                    .orElseThrow()
                                                    .median())
                                            + (cost ? "" : " (" + Text.times(one.median()) + ")"))));
                }
            }
            if (!ahead.isEmpty()) {
                ahead.sort(Map.Entry.<Double, String>comparingByKey().reversed());
                rows.append("| ").append(title).append(" | ").append(tables.size(cell));
                rows.append(" | ").append(text.apply(ours.get().median()));
                rows.append(" | ")
                        .append(ahead.stream().map(Map.Entry::getValue).collect(Collectors.joining("; ")))
                        .append(" |\n");
            }
        }
    }
}
