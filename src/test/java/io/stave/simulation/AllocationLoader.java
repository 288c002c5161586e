package io.stave.simulation;

import io.stave.Stave;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.util.regex.Pattern;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Label;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;

/** Loads a second copy of the project, in which the library calls {@link SimulatedHeap} wherever it may allocate. */
final class AllocationLoader extends ClassLoader {

    /** Methods of the JDK that allocate, at least when they are first linked. */
    private static final Pattern ALLOCATING = Pattern.compile(
            "java/util/\\w*(List|Set|Map|Queue|Deque|Collection)\\.(add|put|compute).*"
                    + "|java/util/concurrent/(Concurrent|CopyOnWrite)\\w+\\.(add|put|compute|remove).*"
                    + "|java/util/concurrent/CompletableFuture\\.(complete|join|runAsync).*"
                    + "|java/.*\\.(iterator|stream|copyOf|toArray|allocate|wrap|duplicate|slice|addSuppressed|invokeExact)");

    /** Methods that run only in tests, and initializers, whose failure the JVM makes permanent. */
    private static final Pattern EXEMPT = Pattern.compile("LockOrder\\..*|ReaderEpoch\\.track|.*<clinit>");

    private static final String LIBRARY =
            Stave.class.getProtectionDomain().getCodeSource().getLocation().toString();

    AllocationLoader() {
        super(AllocationLoader.class.getClassLoader());
    }

    @Override
    protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        Class<?> loaded = findLoadedClass(name);
        URL file =
                loaded == null && name.startsWith("io.stave.") ? getResource(name.replace('.', '/') + ".class") : null;
        if (file == null) {
            return super.loadClass(name, resolve);
        }
        try (InputStream in = file.openStream()) {
            byte[] bytes = in.readAllBytes();
            bytes = file.toString().contains(LIBRARY)
                    ? instrument(name.substring(name.lastIndexOf('.') + 1), bytes)
                    : bytes;
            return defineClass(name, bytes, 0, bytes.length);
        } catch (IOException e) {
            throw new ClassNotFoundException(name, e);
        }
    }

    private static byte[] instrument(String type, byte[] bytes) {
        ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
        ClassVisitor visitor = new ClassVisitor(Opcodes.ASM9, writer) {
            @Override
            public MethodVisitor visitMethod(
                    int access, String name, String descriptor, String signature, String[] thrown) {
                MethodVisitor next = super.visitMethod(access, name, descriptor, signature, thrown);
                String method = type + "." + name;
                return EXEMPT.matcher(method).matches() ? next : new Sites(method, next);
            }
        };
        new ClassReader(bytes).accept(visitor, 0);
        return writer.toByteArray();
    }

    private static final class Sites extends MethodVisitor {
        private final String method;
        private int line;

        Sites(String method, MethodVisitor next) {
            super(Opcodes.ASM9, next);
            this.method = method;
        }

        private void allocates(boolean does) {
            if (does) {
                super.visitLdcInsn(method + ":" + line);
                super.visitMethodInsn(
                        Opcodes.INVOKESTATIC,
                        Type.getInternalName(SimulatedHeap.class),
                        "allocate",
                        "(Ljava/lang/String;)V",
                        false);
            }
        }

        @Override
        public void visitLineNumber(int number, Label start) {
            line = number;
            super.visitLineNumber(number, start);
        }

        @Override
        public void visitTypeInsn(int opcode, String type) {
            super.visitTypeInsn(opcode, type); // first, because stack frames refer to the offset of a NEW
            allocates(opcode == Opcodes.NEW || opcode == Opcodes.ANEWARRAY);
        }

        @Override
        public void visitIntInsn(int opcode, int operand) {
            allocates(opcode == Opcodes.NEWARRAY);
            super.visitIntInsn(opcode, operand);
        }

        @Override
        public void visitInvokeDynamicInsn(String name, String descriptor, Handle bootstrap, Object... arguments) {
            allocates(true);
            super.visitInvokeDynamicInsn(name, descriptor, bootstrap, arguments);
        }

        @Override
        public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean isInterface) {
            allocates(owner.startsWith("java/")
                    && ALLOCATING.matcher(owner + "." + name).matches());
            super.visitMethodInsn(opcode, owner, name, descriptor, isInterface);
        }
    }
}
