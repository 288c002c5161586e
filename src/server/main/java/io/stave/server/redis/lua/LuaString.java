package io.stave.server.redis.lua;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** An immutable Lua string, which may contain any bytes. */
public final class LuaString implements Comparable<LuaString> {

    public static final LuaString EMPTY = new LuaString(new byte[0]);

    private final byte[] bytes;
    private int hash;

    /** The id of the last memory measurement that counted this object; see {@link LuaMemoryMeter}. */
    int measured;

    private LuaString(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Wraps an array without copying it. The array must not be modified afterwards. */
    public static LuaString of(byte[] bytes) {
        return new LuaString(bytes);
    }

    public static LuaString of(String text) {
        return new LuaString(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns the backing array, which must not be modified. */
    public byte[] bytes() {
        return bytes;
    }

    public int length() {
        return bytes.length;
    }

    /** Returns a byte as an unsigned value. */
    public int at(int index) {
        return bytes[index] & 0xFF;
    }

    /** Returns the bytes from {@code from}, inclusive, to {@code to}, exclusive. */
    public LuaString substring(int from, int to) {
        return from == 0 && to == bytes.length ? this : new LuaString(Arrays.copyOfRange(bytes, from, to));
    }

    @Override
    public int compareTo(LuaString other) {
        return Arrays.compareUnsigned(bytes, other.bytes);
    }

    @Override
    public boolean equals(Object other) {
        return this == other || (other instanceof LuaString that && Arrays.equals(bytes, that.bytes));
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
