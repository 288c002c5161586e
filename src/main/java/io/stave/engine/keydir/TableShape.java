package io.stave.engine.keydir;

/**
 * The dimensions of one table of a {@link CompactKeydir}.
 *
 * @param keys the number of occupied slots
 * @param slots the number of slots
 * @param homes the number of slots that fingerprints map to; the others are for overflow
 */
public record TableShape(int keys, int slots, int homes) {

    /** The slot size in bytes. */
    public static final int SLOT = TableSizing.SLOT;

    /** Whether a table can have these dimensions. */
    public boolean isValid() {
        return keys >= 0 && homes >= 0 && keys <= slots && homes <= slots && slots <= TableSizing.MAX_SLOTS;
    }
}
