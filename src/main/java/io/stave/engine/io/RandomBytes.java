package io.stave.engine.io;

import io.stave.engine.lock.Platform;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.SplittableRandom;

/** Unpredictable bytes. The first {@link SecureRandom} of a JVM loads 80 classes to read the same device. */
public final class RandomBytes {

    private RandomBytes() {}

    public static ByteBuffer next(int length) {
        byte[] bytes = new byte[length];
        if (Platform.isSeeded()) {
            new SplittableRandom(Platform.randomLong()).nextBytes(bytes);
        } else if (!readDevice(bytes)) {
            new SecureRandom().nextBytes(bytes);
        }
        return ByteBuffer.wrap(bytes);
    }

    /** Elsewhere, that path might be an ordinary file. */
    private static boolean readDevice(byte[] into) {
        if (!"Linux".equals(System.getProperty("os.name"))) {
            return false;
        }
        try (InputStream device = new FileInputStream("/dev/urandom")) {
            return device.readNBytes(into, 0, into.length) == into.length;
        } catch (IOException | SecurityException e) {
            return false;
        }
    }
}
