package io.stave.engine.lock;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Makes a thread that is about to overflow its stack do so at once, before it takes a lock or leads a commit.
 *
 * <p>A {@code StackOverflowError} can strike at any call, including those in {@code finally} blocks, so code cannot
 * recover from one in the middle of a shared change. A recursion that proves the room would double the cost of a put.
 * Instead, this calls a method that declares {@value #BYTES} bytes of local variables and uses none. The JVM checks for
 * that room on entry, even in compiled code, which it may have to deoptimize. That takes a few nanoseconds. Java source
 * would need thousands of names for such a method, so its class file is assembled here.
 *
 * <p>An overflow in a class initializer is permanent too. So a call checks before it uses a class for the first time,
 * unless {@code EagerInitialization} lists that class.
 */
public final class StackGuard {

    /**
     * Enough for a commit that has to load classes, which takes about 20 KiB and more with an application's own class
     * loader, and little enough for the smallest stack that a thread can have.
     */
    static final int BYTES = 28 << 10;

    /** Enough to leave the reader epoch after an overflow. Compiled code does not check for a page or less. */
    private static final int READ_BYTES = 8 << 10;

    // Not final: if the compiler inlined the methods, it could remove the checks.
    private static @Nullable MethodHandle probe = defineProbe(BYTES);
    private static @Nullable MethodHandle readProbe = defineProbe(READ_BYTES);

    private static final int[] ARGUMENT = {};

    private StackGuard() {}

    /** Throws {@link StackOverflowError} unless the stack has room for a call of the engine. */
    public static void ensureRoom() {
        call(probe);
    }

    /** The same for a lookup that takes no lock. It passes anywhere in a call that {@link #ensureRoom} has admitted. */
    public static void ensureRoomToRead() {
        call(readProbe);
    }

    private static void call(@Nullable MethodHandle method) {
        try {
            if (method != null) {
                int unused = (int) method.invokeExact(ARGUMENT);
            }
        } catch (Error e) {
            throw e;
        } catch (Throwable e) {
            throw new AssertionError(e);
        }
    }

    /** Returns null on a runtime that cannot define classes, which then goes without the check. */
    private static @Nullable MethodHandle defineProbe(int bytes) {
        if (System.getProperty("org.graalvm.nativeimage.imagecode") != null) {
            return null; // a native image would throw an Error of its own
        }
        try {
            MethodHandles.Lookup lookup = MethodHandles.lookup().defineHiddenClass(classFile(bytes), true);
            return lookup.findStatic(lookup.lookupClass(), "probe", MethodType.methodType(int.class, int[].class));
        } catch (IOException | ReflectiveOperationException | RuntimeException | LinkageError e) {
            return null;
        }
    }

    /** The class file of {@code static int probe(int[] a) { return a.length; }}. The null check can deoptimize. */
    private static byte[] classFile(int frameBytes) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeInt(0xCAFEBABE);
        write(out, 0, 61, 8); // version 61.0; constants 1 to 7
        String name = StackGuard.class.getName().replace('.', '/').concat("Probe");
        for (String constant : List.of(name, "java/lang/Object", "probe", "([I)I", "Code")) {
            out.writeByte(1);
            out.writeUTF(constant);
        }
        out.write(new byte[] {7, 0, 1, 7, 0, 2}); // the classes with the first two names
        write(out, 0x30, 6, 7, 0, 0, 1); // a final class, its superclass, no interfaces, no fields, one method
        write(out, 0x08, 3, 4, 1); // static, its name and descriptor, one attribute
        write(out, 5, 0, 15); // "Code", of 15 bytes
        write(out, 1, frameBytes / Long.BYTES, 0, 3); // max_stack, max_locals, three instructions
        out.write(new byte[] {0x2A, (byte) 0xBE, (byte) 0xAC}); // aload_0, arraylength, ireturn
        write(out, 0, 0, 0); // no exception handlers, and no further attributes of the code or the class
        return bytes.toByteArray();
    }

    private static void write(DataOutputStream out, int... shorts) throws IOException {
        for (int value : shorts) {
            out.writeShort(value);
        }
    }
}
