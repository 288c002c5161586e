package io.stave.engine.keydir;

/**
 * Creates keydirs of one kind.
 *
 * @param <K> their type
 */
public interface KeydirFactory<K extends KeyDirectory> {

    /** Whether the keydir stores whole keys, and so tells apart keys that share a fingerprint. */
    boolean holdsKeys();

    /** Returns a filler with an empty keydir. */
    KeydirFiller<K> filler();
}
