package io.stave.engine.keydir;

import java.nio.ByteBuffer;

/**
 * Creates keydirs of one kind.
 *
 * @param <K> their type
 * @since 0.1
 */
public interface KeydirMaker<K extends Keydir> {

    /**
     * The kind of the keydirs.
     *
     * @return the kind
     */
    KeydirForm form();

    /**
     * Begins a keydir that is filled with records in any order.
     *
     * @return an empty filler
     */
    KeydirFiller<K> filler();

    /**
     * Begins a keydir that is made from the parts of an earlier one.
     *
     * @return a restorer without parts
     */
    KeydirRestorer<K> restorer();

    /**
     * Decodes what {@link PartImage#encode} wrote.
     *
     * @param source little-endian; its position moves behind the description
     * @return the description
     * @throws IllegalArgumentException if no part of such a keydir can have this description
     */
    PartImage decode(ByteBuffer source);
}
