package io.stave.engine.spi;

/**
 * Implemented by the change feed of a writable store. It identifies the opens of the store, so that derived data can be
 * discarded if a program that does not maintain it has written since.
 */
public interface WriterHistory {

    /** {@return the random id of this open} */
    long currentWriter();

    /** {@return the id of the last earlier open that may have written, or 0 if unknown} */
    long previousWriter();
}
