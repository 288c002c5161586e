package io.stave;

import java.util.List;

/**
 * Read access to a whole store: a {@link Stave}, a {@link Snapshot}, a {@link ReadOnlyStave} or a {@link Transaction}.
 * A query that takes this type works with all of them.
 *
 * <pre>{@code
 * Long apples(ReadView view) {
 *     return view.space("stock").typed(Codec.STRING, Codec.LONG).get("apples");
 * }
 * }</pre>
 *
 * <p>Several reads see one point in time on a snapshot, in a transaction that commits, and on a read-only store between
 * two refreshes. On a {@code Stave}, writes may take effect between them.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @see TypedStave#in
 * @since 0.5
 */
public interface ReadView extends KeySpaceReader {

    /**
     * Returns a reader of the {@link KeySpace} with the given name.
     *
     * @param name a non-empty string without NUL characters
     * @return the reader, which is valid until this view is closed
     * @throws IllegalArgumentException if the name is invalid
     */
    default KeySpaceReader space(String name) {
        return PrefixedReader.named(this, name);
    }

    /**
     * Returns the names of the {@linkplain KeySpace key spaces} that have at least one key, ordered by their UTF-8
     * bytes. Each costs one seek.
     *
     * <p>A space exists only through its keys, which consist of its name, a zero byte and the rest. So a key that was
     * put directly and has this form counts as part of a space. All other keys are ignored, but have to be read one by
     * one unless they begin with a zero byte. In a transaction, each space counts as a range that was read.
     *
     * @return a new list
     * @since 0.7
     */
    default List<String> spaces() {
        return SpaceNames.of(this);
    }
}
