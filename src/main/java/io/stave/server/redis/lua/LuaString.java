package io.stave.server.redis.lua;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** A string of any bytes. */
public final class LuaString implements Comparable<LuaString> {

    public static final LuaString EMPTY = new LuaString(new byte[0]);

    private final byte[] bytes;
    private int hash;

    /** The last measurement of memory that has counted it, see {@link Memory}. */
    int measured;

    private LuaString(byte[] bytes) {
        this.bytes = bytes;
    }

    /** A string with these bytes, which nobody changes afterwards. */
    public static LuaString of(byte[] bytes) {
        return new LuaString(bytes);
    }

    public static LuaString of(String text) {
        return new LuaString(text.getBytes(StandardCharsets.UTF_8));
    }

    /** The bytes; not to be changed. */
    public byte[] bytes() {
        return bytes;
    }

    public int length() {
        return bytes.length;
    }

    /** A byte, from 0 to 255. */
    public int at(int index) {
        return bytes[index] & 0xFF;
    }

    /** The bytes from one place to another. */
    public LuaString part(int from, int to) {
        return from == 0 && to == bytes.length ? this : new LuaString(Arrays.copyOfRange(bytes, from, to));
    }

    @Override
    public int compareTo(LuaString other) {
        return Arrays.compareUnsigned(bytes, other.bytes);
    }

    @Override
    public boolean equals(Object other) {
        return this == other || other instanceof LuaString that && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int hashCode() {
        int known = hash;
        if (known == 0) {
            known = Arrays.hashCode(bytes);
            hash = known;
        }
        return known;
    }

    @Override
    public String toString() {
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
