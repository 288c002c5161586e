package io.stave.server.backup;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** Checksum helpers for backup files. */
final class Checksums {

    private static final int BUFFER_BYTES = 64 << 10;

    private Checksums() {}

    static MessageDigest digest(String algorithm) {
        try {
            return MessageDigest.getInstance(algorithm);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("this JVM does not provide " + algorithm, e);
        }
    }

    static void update(MessageDigest digest, InputStream in) throws IOException {
        byte[] piece = new byte[BUFFER_BYTES];
        for (int count = in.read(piece); count >= 0; count = in.read(piece)) {
            digest.update(piece, 0, count);
        }
    }

    /** The SHA-256 of the bytes, in hexadecimal. */
    static String of(byte[] bytes) {
        return hex(digest("SHA-256").digest(bytes));
    }

    /** The SHA-256 of a file, in hexadecimal. */
    static String of(Path file) throws IOException {
        MessageDigest digest = digest("SHA-256");
        try (InputStream in = Files.newInputStream(file)) {
            update(digest, in);
        }
        return hex(digest.digest());
    }

    static String hex(byte[] digest) {
        return HexFormat.of().formatHex(digest);
    }
}
