package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/** Records how a store writes its first segment. The simulated disk does not tell these kinds of call apart. */
final class SegmentWrites {

    enum Kind {
        ZEROS,
        /** Records that are written with a system call. */
        CHANNEL,
        /** Records that are copied into a mapping. */
        MAPPED,
        EXTEND,
        WRITE_BACK
    }

    /**
     * A call that has succeeded. That of an extension ranges from the end of the records to the new length.
     *
     * @param overZeros whether the whole range had been zero-filled before
     */
    record Call(Kind kind, int from, int until, boolean overZeros, String thread) {
        int length() {
            return until - from;
        }
    }

    /** Runs before each call, and may delay or fail it. */
    interface Gate {
        void pass(Call call) throws IOException;
    }

    Gate gate = call -> {};

    private final List<Call> calls = new ArrayList<>();
    private final BitSet zeros = new BitSet();
    private boolean created;
    private int end;

    StoreDirectory watch(StoreDirectory directory) {
        InvocationHandler handler = (proxy, method, arguments) -> {
            try {
                Object result = method.invoke(directory, arguments);
                if (!created
                        && result instanceof WritableFile file
                        && file.name().endsWith(".seg")) {
                    created = true;
                    return new Watched(file);
                }
                return result;
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        return (StoreDirectory)
                Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {StoreDirectory.class}, handler);
    }

    /** The offset after the last record. */
    int end() {
        return end;
    }

    List<Call> of(Kind kind) {
        return of(kind, 0);
    }

    /** The calls that begin at or after an offset. */
    List<Call> of(Kind kind, int from) {
        return calls.stream()
                .filter(call -> call.kind == kind && call.from >= from)
                .toList();
    }

    /** Zeros never overwrite a record. A mapping is written only over zeros, or a full disk would crash the JVM. */
    void assertSafe() {
        int records = 0;
        for (Call call : calls) {
            assertTrue(call.kind != Kind.ZEROS || call.from >= records, call::toString);
            assertTrue(call.kind != Kind.MAPPED || call.overZeros, call::toString);
            records = call.kind == Kind.CHANNEL || call.kind == Kind.MAPPED ? call.until : records;
        }
    }

    private final class Watched implements WritableFile {
        private final WritableFile file;

        Watched(WritableFile file) {
            this.file = file;
        }

        private Call begin(Kind kind, long from, long length) throws IOException {
            int until = (int) (from + length);
            boolean overZeros = zeros.get((int) from, until).cardinality() == length;
            Call call = new Call(
                    kind, (int) from, until, overZeros, Thread.currentThread().getName());
            gate.pass(call);
            return call;
        }

        private void write(Kind kind, ByteBuffer source, long position) throws IOException {
            Call call = begin(kind, position, source.remaining());
            file.write(source, position);
            calls.add(call);
            if (kind == Kind.ZEROS) {
                zeros.set(call.from, call.until);
            } else {
                end = call.until;
            }
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            int header = Math.min(source.remaining(), RecordFormat.HEADER_LENGTH);
            boolean isZeros = source.slice(source.position(), header).equals(ByteBuffer.allocate(header));
            write(isZeros ? Kind.ZEROS : Kind.CHANNEL, source, position);
        }

        @Override
        public void overwrite(ByteBuffer source, long position) throws IOException {
            write(Kind.MAPPED, source, position);
        }

        @Override
        public void extend(long length) throws IOException {
            calls.add(begin(Kind.EXTEND, end, length - end));
            file.extend(length);
        }

        @Override
        public void writeBack(long position, long length) throws IOException {
            calls.add(begin(Kind.WRITE_BACK, position, length));
        }

        @Override
        public String name() {
            return file.name();
        }

        @Override
        public void force() throws IOException {
            file.force();
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
