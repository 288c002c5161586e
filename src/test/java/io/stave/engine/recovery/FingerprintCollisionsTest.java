package io.stave.engine.recovery;

import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.NeedsChronicle;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.InvocationTargetException;
import org.junit.jupiter.api.Test;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;

/**
 * Tests that a keydir that stores full keys loses no keys with colliding fingerprints, whatever the store goes through.
 */
@NeedsChronicle
class FingerprintCollisionsTest {

    /** Real collisions are infeasible to find, so this reloads the store's classes with a constant hash. */
    private static final class OneFingerprint extends ClassLoader {
        OneFingerprint() {
            super(FingerprintCollisionsTest.class.getClassLoader());
        }

        @Override
        protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            synchronized (getClassLoadingLock(name)) {
                if (!name.startsWith("io.stave.")) {
                    return super.loadClass(name, resolve);
                }
                Class<?> loaded = findLoadedClass(name);
                return loaded == null ? load(name) : loaded;
            }
        }

        private Class<?> load(String name) throws ClassNotFoundException {
            try (InputStream file = getResourceAsStream(name.replace('.', '/') + ".class")) {
                byte[] bytes = file.readAllBytes();
                byte[] changed = name.equals(KeyHash.class.getName()) ? withoutHash(bytes) : bytes;
                return defineClass(name, changed, 0, changed.length);
            } catch (IOException e) {
                throw new ClassNotFoundException(name, e);
            }
        }

        /** Makes each {@code hash} method return immediately, leaving the fingerprint zero. */
        private static byte[] withoutHash(byte[] original) {
            ClassWriter writer = new ClassWriter(0);
            new ClassReader(original)
                    .accept(
                            new ClassVisitor(Opcodes.ASM9, writer) {
                                @Override
                                public MethodVisitor visitMethod(
                                        int access, String name, String type, String signature, String[] exceptions) {
                                    MethodVisitor method = super.visitMethod(access, name, type, signature, exceptions);
                                    if (!name.equals("hash")) {
                                        return method;
                                    }
                                    method.visitCode();
                                    method.visitInsn(Opcodes.RETURN);
                                    method.visitMaxs(0, 5);
                                    method.visitEnd();
                                    return null;
                                }
                            },
                            0);
            return writer.toByteArray();
        }
    }

    @Test
    void keysWithCollidingFingerprintsAreAllKept() throws Throwable {
        Silence.enable();
        try {
            new OneFingerprint()
                    .loadClass(FingerprintCollisions.class.getName())
                    .getMethod("live")
                    .invoke(null);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }
}
