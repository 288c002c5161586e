package io.stave.engine.format.segment;

import java.io.IOException;

/** Receives the records of a segment in file order. */
@FunctionalInterface
public interface RecordVisitor {

    /**
     * Called for each verified record of a complete batch.
     *
     * @param record valid, along with its buffer, only during the call
     * @throws IOException to abort the scan; the scanner rethrows it
     */
    void record(RecordCursor record) throws IOException;

    /**
     * Called by a {@link SegmentScanner} instead of {@link #record} for a record that begins or ends a drop. Only tools
     * need this: the engine takes the drops from {@link ScanResult#drops}.
     */
    default void dropRecord(RecordCursor record) throws IOException {}
}
