package io.stave.engine.keydir;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;

/**
 * Computes key fingerprints with 128-bit SipHash-2-4, keyed with the store's secret. A {@link Fingerprint} keeps 96 of
 * the bits.
 *
 * <p>The hash must be a keyed PRF, so that clients cannot craft collisions. A put looks only at the fingerprint and
 * would overwrite the colliding key. Clients must not be able to cause long probe runs either. See Aumasson and
 * Bernstein, "SipHash: a fast short-input PRF" (2012). The 128-bit variant follows their reference implementation.
 *
 * <p>Immutable and thread-safe.
 */
public final class KeyHash {

    private static final VarHandle ARRAY_LONG =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final VarHandle BUFFER_LONG =
            MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private final long k0;
    private final long k1;

    /** Creates the hash function for a secret, given as its first and last 8 bytes in little-endian order. */
    public KeyHash(long k0, long k1) {
        this.k0 = k0;
        this.k1 = k1;
    }

    /**
     * Hashes a range of an array, which may be empty, into {@code out}. The array is neither modified nor retained.
     *
     * @throws IndexOutOfBoundsException if the range is out of bounds
     */
    public void hash(byte[] key, int offset, int length, Fingerprint out) {
        Objects.checkFromIndexSize(offset, length, key.length);
        Sip sip = new Sip(k0, k1);
        int whole = length & -Long.BYTES;
        for (int i = 0; i < whole; i += Long.BYTES) {
            sip.absorb((long) ARRAY_LONG.get(key, offset + i));
        }
        long last = (long) length << 56;
        for (int i = whole; i < length; i++) {
            last |= (key[offset + i] & 0xffL) << ((i - whole) * Byte.SIZE);
        }
        sip.absorb(last);
        sip.finish(out);
    }

    /**
     * Hashes a range of a buffer, which may be empty, into {@code out}. Uses absolute access and ignores the buffer's
     * position and byte order. The buffer is neither modified nor retained.
     *
     * @throws IndexOutOfBoundsException if the range extends past the buffer's limit
     */
    public void hash(ByteBuffer key, int offset, int length, Fingerprint out) {
        Objects.checkFromIndexSize(offset, length, key.limit());
        Sip sip = new Sip(k0, k1);
        int whole = length & -Long.BYTES;
        for (int i = 0; i < whole; i += Long.BYTES) {
            sip.absorb((long) BUFFER_LONG.get(key, offset + i));
        }
        long last = (long) length << 56;
        for (int i = whole; i < length; i++) {
            last |= (key.get(offset + i) & 0xffL) << ((i - whole) * Byte.SIZE);
        }
        sip.absorb(last);
        sip.finish(out);
    }

    /** The SipHash state. It never escapes {@code hash}, so the JIT keeps it in registers. */
    private static final class Sip {
        private long v0;
        private long v1;
        private long v2;
        private long v3;

        Sip(long k0, long k1) {
            v0 = k0 ^ 0x736f6d6570736575L;
            v1 = k1 ^ 0x646f72616e646f6dL ^ 0xee; // 0xee and 0xdd are specific to the 128-bit variant
            v2 = k0 ^ 0x6c7967656e657261L;
            v3 = k1 ^ 0x7465646279746573L;
        }

        void absorb(long word) {
            v3 ^= word;
            round();
            round();
            v0 ^= word;
        }

        void finish(Fingerprint out) {
            v2 ^= 0xee;
            round();
            round();
            round();
            round();
            out.high = v0 ^ v1 ^ v2 ^ v3;
            v1 ^= 0xdd;
            round();
            round();
            round();
            round();
            out.low = (int) (v0 ^ v1 ^ v2 ^ v3);
        }

        private void round() {
            v0 += v1;
            v1 = Long.rotateLeft(v1, 13) ^ v0;
            v0 = Long.rotateLeft(v0, 32);
            v2 += v3;
            v3 = Long.rotateLeft(v3, 16) ^ v2;
            v0 += v3;
            v3 = Long.rotateLeft(v3, 21) ^ v0;
            v2 += v1;
            v1 = Long.rotateLeft(v1, 17) ^ v2;
            v2 = Long.rotateLeft(v2, 32);
        }
    }
}
