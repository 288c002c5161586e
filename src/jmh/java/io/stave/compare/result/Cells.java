package io.stave.compare.result;

import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Measurement.Status;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The measurements of all rounds of a run, grouped by cell, peer and write method. */
public final class Cells {
    /** A peer and a write method. */
    public record Row(String peer, String way) {}

    private final Map<Cell, Map<Row, List<Measurement>>> cells = new LinkedHashMap<>();

    /** Groups the measurements of a run. */
    public Cells(Run run) {
        for (Measurement one : run.measurements()) {
            cells.computeIfAbsent(one.cell(), cell -> new LinkedHashMap<>())
                    .computeIfAbsent(new Row(one.peer(), one.way()), row -> new ArrayList<>())
                    .add(one);
        }
    }

    /** {@return what was measured, failures included} */
    public List<Measurement> measurements(Cell cell, Row row) {
        return cells.getOrDefault(cell, Map.of()).getOrDefault(row, List.of());
    }

    /** {@return the spread of a metric over the rounds that have it} */
    public Optional<Spread> spread(Cell cell, Row row, String figure) {
        List<Double> values = new ArrayList<>();
        for (Measurement one : measurements(cell, row)) {
            if (one.figures().containsKey(figure)) {
                values.add(one.figures().get(figure));
            }
        }
        return values.isEmpty() ? Optional.empty() : Optional.of(Spread.of(values));
    }

    /** {@return whether any measurement in the cell and row has this status} */
    public boolean any(Cell cell, Row row, Status status) {
        return measurements(cell, row).stream().anyMatch(one -> one.status() == status);
    }
}
