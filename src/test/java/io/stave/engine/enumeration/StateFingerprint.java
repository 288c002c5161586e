package io.stave.engine.enumeration;

import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * The identity of a crash state: the MD5 of all file names and contents, and the clock time.
 *
 * <p>The content of {@code OWNER} is excluded. An open does not depend on it, it holds the time of day, and it is never
 * synced, so including it would duplicate every state.
 */
record StateFingerprint(long first, long second, long now) {

    private static final String OWNER = "OWNER";

    static StateFingerprint of(SimulatedDirectory directory, long now) {
        MessageDigest digest = digest();
        ByteBuffer lengths = ByteBuffer.allocate(Integer.BYTES);
        try {
            for (String name : directory.list()) {
                byte[] content = name.equals(OWNER) ? new byte[0] : directory.content(name);
                digest.update(name.getBytes());
                digest.update(lengths.putInt(0, content.length).array());
                digest.update(content);
            }
        } catch (IOException e) {
            throw new AssertionError(e);
        }
        ByteBuffer hash = ByteBuffer.wrap(digest.digest());
        return new StateFingerprint(hash.getLong(), hash.getLong(), now);
    }

    private static MessageDigest digest() {
        try {
            return MessageDigest.getInstance("MD5");
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError(e);
        }
    }
}
