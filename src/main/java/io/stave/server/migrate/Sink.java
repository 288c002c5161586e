package io.stave.server.migrate;

import java.io.IOException;
import java.io.InputStream;

/** Takes what Redis holds, key by key. */
interface Sink {

    /** The expiry of what does not expire. */
    long NEVER = Long.MAX_VALUE;

    /** The longest key that Stave takes. */
    int LONGEST_KEY = 65_000;

    /** What is left out of keys that are longer. */
    String TOO_LONG = "longer than " + LONGEST_KEY + " bytes";

    /** How much of such a key is enough to recognise it. */
    int EXAMPLE = 100;

    /**
     * Takes a string.
     *
     * @param database the number that {@code SELECT} takes
     * @param expiry in milliseconds since 1970, or {@link #NEVER}
     * @param length how many bytes the value has
     * @param value the bytes; good until this returns, and need not be read
     */
    void string(long database, byte[] key, long expiry, long length, InputStream value) throws IOException;

    /**
     * Takes a hash.
     *
     * @param expiry in milliseconds since 1970, or {@link #NEVER}
     * @param fields all that have come of it
     */
    void hash(long database, byte[] key, long expiry, HashFields fields) throws IOException;

    /**
     * Takes note of a key that is not brought over.
     *
     * @param kind what it is, as in "3 keys of type hash": {@code of type hash}
     * @param key its beginning, if it is too long
     */
    void leftOut(String kind, long database, byte[] key) throws IOException;

    /** Takes note of a library of functions, which is not brought over either. */
    void library(String name);
}
