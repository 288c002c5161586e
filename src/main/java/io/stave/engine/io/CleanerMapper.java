package io.stave.engine.io;

import java.io.IOException;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import org.jspecify.annotations.Nullable;

/**
 * Maps files on Java 17 to 21 and unmaps them with {@code Unsafe.invokeCleaner}, which prints no warning on those
 * versions. A use after unmap crashes the JVM, so these mappings are never lent to application code (I9).
 */
final class CleanerMapper implements Mapper {

    /** (ByteBuffer) void. Null if unavailable, in which case the garbage collector does all unmapping. */
    private final @Nullable MethodHandle clean;

    private CleanerMapper(@Nullable MethodHandle clean) {
        this.clean = clean;
    }

    static CleanerMapper link() {
        try {
            Class<?> unsafe = Class.forName("sun.misc.Unsafe");
            Field instance = unsafe.getDeclaredField("theUnsafe");
            instance.setAccessible(true);
            MethodHandle clean = MethodHandles.publicLookup()
                    .findVirtual(unsafe, "invokeCleaner", MethodType.methodType(void.class, ByteBuffer.class))
                    .bindTo(instance.get(null));
            return new CleanerMapper(clean);
        } catch (ReflectiveOperationException | RuntimeException e) {
            return collected(); // still correct, but frees memory later
        }
    }

    /** Returns a mapper that leaves all unmapping to the garbage collector. */
    static CleanerMapper collected() {
        return new CleanerMapper(null);
    }

    @Override
    public Mapping map(FileChannel channel, MapMode mode, long position, long length) throws IOException {
        return new CleanerMapping(channel.map(mode, position, length));
    }

    private void free(ByteBuffer memory) {
        if (clean == null || memory.capacity() == 0) {
            return;
        }
        try {
            clean.invokeExact(memory);
        } catch (Throwable e) {
            throw new IllegalStateException("Unsafe.invokeCleaner failed", e);
        }
    }

    private final class CleanerMapping implements Mapping {
        private final int length;
        private volatile @Nullable ByteBuffer buffer;

        CleanerMapping(ByteBuffer buffer) {
            this.length = buffer.capacity();
            this.buffer = buffer.order(ByteOrder.LITTLE_ENDIAN);
        }

        @Override
        public ByteBuffer buffer() {
            ByteBuffer held = buffer;
            if (held == null) {
                throw new IllegalStateException("the mapping was released");
            }
            return held;
        }

        @Override
        public int length() {
            return length;
        }

        @Override
        public void release() {
            ByteBuffer held = buffer;
            buffer = null;
            if (held != null) {
                free(held); // a cleaner runs only once, even if two threads get here
            }
        }
    }
}
