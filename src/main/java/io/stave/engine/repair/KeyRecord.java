package io.stave.engine.repair;

/** The newest record of a key, and where a repair has found it. */
@SuppressWarnings("ArrayRecordComponent") // never compared or hashed
public record KeyRecord(String file, long offset, long version, byte[] key) {}
