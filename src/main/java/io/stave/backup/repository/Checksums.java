package io.stave.backup.repository;

import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.io.InputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** Checksum helpers for backup files. */
public final class Checksums {

    private static final int BUFFER_BYTES = 64 << 10;

    private Checksums() {}

    public static MessageDigest digest(String algorithm) {
        try {
            return MessageDigest.getInstance(algorithm);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("this JVM does not provide " + algorithm, e);
        }
    }

    public static void update(MessageDigest digest, InputStream in) throws IOException {
        byte[] piece = new byte[BUFFER_BYTES];
        for (int count = in.read(piece); count >= 0; count = in.read(piece)) {
            digest.update(piece, 0, count);
        }
    }

    /** The SHA-256 of the bytes, in hexadecimal. */
    public static String of(byte[] bytes) {
        return hex(digest("SHA-256").digest(bytes));
    }

    /** The SHA-256 of a file, in hexadecimal. */
    public static String of(ReadableFile file) throws IOException {
        return HashedFile.of(file).finish();
    }

    static String hex(byte[] digest) {
        return HexFormat.of().formatHex(digest);
    }
}
