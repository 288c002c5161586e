package io.stave.engine.keydir;

/**
 * Creates keydirs of one kind.
 *
 * @param <K> their type
 */
public interface KeydirMaker<K extends Keydir> {

    /** Whether the keydir stores whole keys, and so tells apart keys that share a fingerprint. */
    boolean holdsKeys();

    /** Returns a filler with an empty keydir. */
    KeydirFiller<K> filler();
}
