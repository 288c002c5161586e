package io.stave.compare.report;

import io.stave.compare.peer.DurabilityGuarantee;
import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peers;
import io.stave.compare.peer.WriteMethod;
import io.stave.compare.result.Cells;
import io.stave.compare.result.Cells.Row;
import io.stave.compare.result.Fairness;
import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Run;
import io.stave.compare.result.Spread;
import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Builds tables with one row per store, omitting empty rows and columns. */
final class Tables {
    /** One variant of each store, for the summary table. */
    private static final List<String> SUMMARY =
            List.of(Peers.STAVE, "rocksdb-tuned", "lmdb", "halodb", "chronicle-map", "mapdb", "mvstore", "xodus");

    private static final int USUAL_VALUE = 1024;

    private final Run run;
    private final Cells cells;

    Tables(Run run, Cells cells) {
        this.run = run;
        this.cells = cells;
        for (Workload work : Workloads.all()) {
            cells.of(work.name()).forEach(cell -> ranked(cell, work));
        }
    }

    /** The display name of a store. */
    String name(String peer) {
        Run.PeerFacts facts = run.peers().get(peer);
        return facts == null ? peer : facts.title();
    }

    /** The label of a chart row. */
    String name(Row row, boolean severalWays) {
        return severalWays ? name(row.peer()) + ", " + way(row.way()) : name(row.peer());
    }

    private static String way(String way) {
        return switch (WriteMethod.valueOf(way)) {
            case PUT -> "puts";
            case BATCH -> "batches";
            case ASYNC -> "async";
        };
    }

    /** The rows that have the metric, best first. Throws if durable and non-durable stores would be compared. */
    List<Row> ranked(Cell cell, Workload work) {
        Measure measure = Measure.of(cell.work());
        Comparator<Row> byFigure = Comparator.comparingDouble(
                row -> cells.spread(cell, row, measure.figure()).orElseThrow().median());
        List<Row> rows = cells.rows(cell).stream()
                .filter(row -> cells.spread(cell, row, measure.figure()).isPresent())
                .sorted(measure.moreIsBetter() ? byFigure.reversed() : byFigure)
                .toList();
        Fairness.check(rows.stream().map(row -> promise(row, work.mode())).toList());
        return rows;
    }

    private DurabilityGuarantee promise(Row row, Mode mode) {
        Run.PeerFacts facts = run.peers().get(row.peer());
        return DurabilityGuarantee.valueOf(mode == Mode.FORCED ? facts.forced() : facts.unforced());
    }

    /** Whether rows must name their write method. */
    boolean severalWays(Cell cell) {
        return cells.rows(cell).stream().map(Row::way).distinct().count() > 1;
    }

    /** All value lengths, the default first. */
    List<Integer> values() {
        return run.measurements().stream()
                .map(Measurement::valueBytes)
                .distinct()
                .sorted(Comparator.comparing((Integer value) -> value != USUAL_VALUE)
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    /** All key counts for this value length, ascending. */
    private List<Long> keys(int valueBytes) {
        return run.measurements().stream()
                .filter(one -> one.valueBytes() == valueBytes)
                .map(Measurement::keys)
                .distinct()
                .sorted()
                .toList();
    }

    /** The number of keys that most stores are measured with. */
    long usualKeys(int valueBytes) {
        return keys(valueBytes).stream()
                .max(Comparator.comparingLong(keys -> run.measurements().stream()
                        .filter(one -> one.valueBytes() == valueBytes && one.keys() == keys)
                        .map(Measurement::peer)
                        .distinct()
                        .count()))
                .orElseThrow();
    }

    /** Describes the value length, and the key count unless it is the default. */
    String size(Cell cell) {
        String value = Text.valueLength(cell.valueBytes());
        return cell.keys() == usualKeys(cell.valueBytes()) ? value : value + ", " + Text.count(cell.keys()) + " keys";
    }

    /** Writes the summary for the default value length, with workloads as rows and stores as columns. */
    void summary(StringBuilder page) {
        int valueBytes = values().get(0);
        long keys = usualKeys(valueBytes);
        List<String> peers = SUMMARY.stream().filter(run.peers()::containsKey).toList();
        List<List<String>> rows = Section.SUMMARY.stream()
                .map(work -> Stream.concat(
                                Stream.of(work.title()), peers.stream().map(peer -> text(work, peer, keys, valueBytes)))
                        .toList())
                .toList();
        List<String> heading = new ArrayList<>(List.of(""));
        peers.forEach(peer -> heading.add(peer.equals(Peers.STAVE) ? "**" + name(peer) + "**" : name(peer)));
        write(page, heading, rows);
    }

    /** Writes one table for each value length that has results in the section. */
    void section(StringBuilder page, Section section) {
        for (int valueBytes : values()) {
            long keys = usualKeys(valueBytes);
            List<List<String>> rows = run.peers().keySet().stream()
                    .map(peer -> row(label(peer), section.columns(), peer, keys, valueBytes))
                    .toList();
            write(page, heading(Text.count(keys) + " keys, " + Text.valueLength(valueBytes), section.columns()), rows);
        }
    }

    /** Writes the stores that were measured at several key counts, one row per count. */
    void growth(StringBuilder page) {
        for (int valueBytes : values()) {
            List<Long> sizes = keys(valueBytes);
            List<List<String>> rows = new ArrayList<>();
            for (String peer : run.peers().keySet()) {
                List<List<String>> all = sizes.stream()
                        .map(keys -> row(
                                label(peer) + ", " + Text.count(keys) + " keys",
                                Section.GROWTH,
                                peer,
                                keys,
                                valueBytes))
                        .filter(Tables::hasFigures)
                        .toList();
                rows.addAll(all.size() > 1 ? all : List.of());
            }
            write(page, heading(Text.valueLength(valueBytes) + " values", Section.GROWTH), rows);
        }
    }

    private String label(String peer) {
        boolean loses = run.peers().get(peer).unforced().equals(DurabilityGuarantee.NOTHING.name());
        String name = name(peer) + (loses ? " †" : "");
        return peer.equals(Peers.STAVE) ? "**" + name + "**" : peer.equals(LimitPeer.NAME) ? "*" + name + "*" : name;
    }

    private static List<String> heading(String first, List<Column> columns) {
        return Stream.concat(Stream.of(first), columns.stream().map(Column::title))
                .toList();
    }

    private List<String> row(String label, List<Column> columns, String peer, long keys, int valueBytes) {
        return Stream.concat(Stream.of(label), columns.stream().map(column -> text(column, peer, keys, valueBytes)))
                .toList();
    }

    private String text(Column column, String peer, long keys, int valueBytes) {
        return column.content()
                .text(cells, new Cell(column.work(), keys, valueBytes), peer)
                .orElse("");
    }

    private static boolean hasFigures(List<String> row) {
        return row.stream().skip(1).anyMatch(text -> !text.isEmpty());
    }

    private static void write(StringBuilder page, List<String> heading, List<List<String>> all) {
        List<List<String>> rows = all.stream().filter(Tables::hasFigures).toList();
        if (rows.isEmpty()) {
            return;
        }
        List<Integer> columns = new ArrayList<>(List.of(0));
        for (int i = 1; i < heading.size(); i++) {
            int column = i;
            if (rows.stream().anyMatch(row -> !row.get(column).isEmpty())) {
                columns.add(i);
            }
        }
        line(page, heading, columns);
        page.append("|---|").append("--:|".repeat(columns.size() - 1)).append('\n');
        rows.forEach(row -> line(page, row, columns));
        page.append('\n');
    }

    private static void line(StringBuilder page, List<String> row, List<Integer> columns) {
        page.append('|');
        columns.forEach(column -> page.append(' ').append(row.get(column)).append(" |"));
        page.append('\n');
    }

    /**
     * The median and maximum spread of the results across rounds, relative to the result; empty if there was only one
     * round.
     */
    List<Double> spreads() {
        List<Double> spreads = new ArrayList<>();
        for (Workload work : Workloads.all()) {
            Measure measure = Measure.of(work.name());
            for (Cell cell : cells.of(work.name())) {
                for (Row row : cells.rows(cell)) {
                    cells.spread(cell, row, measure.figure())
                            .filter(spread -> spread.count() > 1)
                            .ifPresent(spread -> spreads.add((spread.max() - spread.min()) / spread.median()));
                }
            }
        }
        return spreads.isEmpty()
                ? List.of()
                : List.of(Spread.of(spreads).median(), Spread.of(spreads).max());
    }
}
