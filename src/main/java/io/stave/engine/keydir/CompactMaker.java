package io.stave.engine.keydir;

/**
 * Makes compact keydirs.
 *
 * @param memory for the tables; must outlive the keydirs
 * @since 0.1
 */
public record CompactMaker(TableMemory memory) implements KeydirMaker<CompactKeydir> {

    @Override
    public boolean holdsKeys() {
        return false;
    }

    @Override
    public CompactFiller filler() {
        return new CompactFiller(memory);
    }
}
