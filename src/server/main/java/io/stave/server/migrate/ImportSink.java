package io.stave.server.migrate;

import java.io.IOException;
import java.io.InputStream;

/** Receives the content of a Redis server or dump, key by key. */
interface ImportSink {

    /** The expiry of a key that does not expire. */
    long NEVER = Long.MAX_VALUE;

    /** The longest key that Stave accepts. */
    int MAX_KEY_LENGTH = 65_000;

    /** The skip reason for longer keys. */
    String TOO_LONG = "longer than " + MAX_KEY_LENGTH + " bytes";

    /** How many bytes of an oversized key are kept to identify it. */
    int SAMPLE_LENGTH = 100;

    /**
     * Receives a string.
     *
     * @param database the Redis database number
     * @param expiry in epoch milliseconds, or {@link #NEVER}
     * @param length the value's length in bytes
     * @param value valid only during this call, and need not be consumed
     */
    void string(long database, byte[] key, long expiry, long length, InputStream value) throws IOException;

    /**
     * Receives a hash.
     *
     * @param expiry in epoch milliseconds, or {@link #NEVER}
     */
    void hash(long database, byte[] key, long expiry, HashFields fields) throws IOException;

    /**
     * Records a key that is not imported.
     *
     * @param kind a phrase that completes "3 keys …", such as {@code of type list}
     * @param key the key, truncated if it is too long
     */
    void skipped(String kind, long database, byte[] key) throws IOException;

    /** Records a function library. These are never imported. */
    void library(String name);
}
