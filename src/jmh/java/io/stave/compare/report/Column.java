package io.stave.compare.report;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Peers;
import io.stave.compare.peer.WriteMethod;
import io.stave.compare.result.Cells;
import io.stave.compare.result.Cells.Row;
import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Spread;
import java.util.Optional;
import java.util.function.DoubleFunction;

/**
 * A table column: one metric of one workload, for each store.
 *
 * @param title the heading
 * @param work the workload's name
 * @param content the text for a store; empty if it has no result
 */
record Column(String title, String work, Content content) {
    /** Writes one cell of the table. */
    interface Content {
        Optional<String> text(Cells cells, Cell cell, String peer);
    }

    /** A workload's main metric, using each store's fastest write method, with the ratio to Stave. */
    static Column main(String title, String work) {
        Measure measure = Measure.of(work);
        return new Column(title, work, (cells, cell, peer) -> measure.best(cells, cell, peer)
                .map(row -> {
                    Spread spread = cells.spread(cell, row, measure.figure()).orElseThrow();
                    Optional<Spread> ratio = ratio(cells, cell, peer);
                    String text = measure.text(spread.median())
                            + ratio.map(one -> " (" + times(one, peer) + ")").orElse("");
                    return emphasized(text, peer, ratio);
                }));
    }

    /** The ratio alone. */
    static Column ratio(String title, String work) {
        return new Column(title, work, (cells, cell, peer) -> {
            Optional<Spread> ratio = ratio(cells, cell, peer);
            return ratio.map(one -> emphasized(times(one, peer), peer, ratio));
        });
    }

    /** The main metric for one write method. */
    static Column way(String title, String work, WriteMethod way) {
        Measure measure = Measure.of(work);
        return new Column(
                title, work, (cells, cell, peer) -> cells.spread(cell, new Row(peer, way.name()), measure.figure())
                        .map(spread -> measure.text(spread.median())));
    }

    /** A secondary metric, for the store's fastest write method. */
    static Column other(String title, String work, String figure, DoubleFunction<String> text) {
        return new Column(title, work, (cells, cell, peer) -> Measure.of(work)
                .best(cells, cell, peer)
                .flatMap(row -> cells.spread(cell, row, figure))
                .map(spread -> text.apply(spread.median())));
    }

    /** One metric as a multiple of another. */
    static Column multiple(String title, String work, String figure, String of) {
        return new Column(title, work, (cells, cell, peer) -> Measure.of(work)
                .best(cells, cell, peer)
                .flatMap(row -> cells.ratio(cell, row, figure, cell, row, of))
                .map(spread -> Text.digits(spread.median()) + " ×"));
    }

    /** The median and the 99th percentile of a latency. */
    static Column latency(String title, String work, String prefix) {
        Column median = other(title, work, prefix + "P50Micros", Text::micros);
        Column high = other(title, work, prefix + "P99Micros", Text::micros);
        return new Column(title, work, (cells, cell, peer) -> median.content
                .text(cells, cell, peer)
                .flatMap(low -> high.content.text(cells, cell, peer).map(top -> low + " / " + top)));
    }

    /** Stave's speedup over a store; empty for Stave itself. */
    private static Optional<Spread> ratio(Cells cells, Cell cell, String peer) {
        Measure measure = Measure.of(cell.work());
        Optional<Row> stave = measure.best(cells, cell, Peers.STAVE);
        Optional<Row> other = measure.best(cells, cell, peer);
        return peer.equals(Peers.STAVE) || stave.isEmpty() || other.isEmpty()
                ? Optional.empty()
                : measure.advantage(cells, cell, stave.get(), other.get());
    }

    private static String times(Spread ratio, String peer) {
        return peer.equals(LimitPeer.NAME) ? Text.digits(ratio.median()) + " ×" : Text.times(ratio.median());
    }

    /** Bold where another store is faster than Stave. */
    private static String emphasized(String text, String peer, Optional<Spread> ratio) {
        boolean slower = ratio.isPresent() && ratio.get().median() < 1 && !peer.equals(LimitPeer.NAME);
        return slower ? "**" + text + "**" : text;
    }
}
