package io.stave.engine.keydir;

/**
 * The factory for compact keydirs.
 *
 * @param memory the table allocator, which must outlive the keydirs
 */
public record CompactKeydirFactory(TableMemory memory) implements KeydirFactory<CompactKeydir> {

    @Override
    public boolean holdsKeys() {
        return false;
    }

    @Override
    public CompactFiller filler() {
        return new CompactFiller(memory);
    }
}
