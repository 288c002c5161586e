package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import java.io.IOException;

/** Receives the entries of a hint file, buffer or segment in stored order. */
@FunctionalInterface
public interface HintVisitor {

    /**
     * Called for each entry.
     *
     * @param entry valid, along with its buffer, only during the call
     * @throws IOException to abort the iteration
     */
    void entry(KeyEntry entry) throws IOException;
}
