package io.stave.engine.io;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A mapping of a simulated file: a copy of its bytes that also receives every later write. On release it is filled with
 * {@link #POISON}, so that a use after release reads garbage, as it would if the address were mapped again.
 */
final class SimulatedMapping implements Mapping {

    /** The fill byte for released memory. */
    static final byte POISON = (byte) 0xDB;

    private final SimulatedDirectory directory;
    private final SimulatedDisk.Node node;
    private final String name;
    private final int start;
    private final byte[] bytes;
    private volatile @Nullable ByteBuffer buffer;
    private int lent;
    private int lentEnd; // guarded by the directory

    /** Requires the directory's lock. */
    SimulatedMapping(SimulatedDirectory directory, SimulatedDisk.Node node, String name, int start, int length) {
        this.directory = directory;
        this.node = node;
        this.name = name;
        this.start = start;
        this.bytes = new byte[length];
        node.seen.read(start, bytes, 0, length);
        node.mappings.add(this);
        this.buffer = ByteBuffer.wrap(bytes).asReadOnlyBuffer().order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Called after a write to the file, with the directory locked. */
    void written(int position, byte[] source) {
        int from = Math.max(0, start - position);
        int count = Math.min(position + source.length - start, bytes.length) - Math.max(0, position - start);
        if (count > 0) {
            System.arraycopy(source, from, bytes, position + from - start, count);
        }
    }

    @Override
    public int length() {
        return bytes.length;
    }

    @Override
    public ByteBuffer buffer() {
        ByteBuffer held = buffer;
        if (held == null) {
            throw new IllegalStateException(this + " was released");
        }
        return held;
    }

    @Override
    public boolean canLend() {
        return true;
    }

    @Override
    public ByteBuffer lend(int offset, int length) {
        synchronized (directory) {
            ByteBuffer part = buffer().slice(offset, length);
            lent++;
            lentEnd = Math.max(lentEnd, offset + length);
            return part;
        }
    }

    @Override
    public void endLoan() {
        synchronized (directory) {
            lent--;
            freeIfUnused();
        }
    }

    @Override
    public boolean isUnlinked() {
        return !directory.isNamed(node, name);
    }

    @Override
    public void release() {
        synchronized (directory) {
            if (buffer != null) {
                buffer = null;
                freeIfUnused();
            }
        }
    }

    /** The end of what can still be read. After a release, that is only what is on loan. */
    int reachableEnd() {
        return buffer == null ? lentEnd : length();
    }

    private void freeIfUnused() {
        if (buffer == null && lent == 0) {
            node.mappings.remove(this);
            directory.ended(this);
            Arrays.fill(bytes, POISON);
        }
    }

    @Override
    public String toString() {
        return "mapping of " + name + " [" + start + ", " + (start + bytes.length) + ")";
    }
}
