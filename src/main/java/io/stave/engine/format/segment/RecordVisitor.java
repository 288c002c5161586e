package io.stave.engine.format.segment;

import java.io.IOException;

/** Takes the records of a segment in file order. */
@FunctionalInterface
public interface RecordVisitor {

    /**
     * Called for each record that has been verified and whose batch is complete.
     *
     * @param record the record; it and its buffer are valid only during the call
     * @throws IOException to end the walk; the scanner passes it on
     */
    void record(RecordCursor record) throws IOException;
}
