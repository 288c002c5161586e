package io.stave.engine.io;

import org.jspecify.annotations.Nullable;

/**
 * An operation on a {@link SimulatedDirectory}: a change that a crash may undo, or a sync that makes changes durable.
 * Ordered by index.
 */
public final class Operation {

    /** The type of the operation. */
    public enum Kind {
        /** An empty file was created. */
        CREATE,
        /** Bytes were written. */
        WRITE,
        /** A file was extended. */
        EXTEND,
        /** A file was truncated. */
        TRUNCATE,
        /** A file was fsynced. */
        FORCE,
        /** A file was renamed, possibly over another. */
        RENAME,
        /** A file was unlinked. */
        DELETE,
        /** The directory was fsynced. */
        FORCE_NAMES;

        /** Whether {@link #FORCE_NAMES} makes this durable. */
        public boolean ofNames() {
            return this == CREATE || this == RENAME || this == DELETE;
        }

        /** Whether {@link #FORCE} makes this durable. */
        public boolean ofBytes() {
            return this == WRITE || this == EXTEND || this == TRUNCATE;
        }
    }

    private final int index;
    private final Kind kind;
    private final int file;
    private final String name;
    private final String target;
    private final int position;
    private final int length;
    private final boolean lost;
    private byte @Nullable [] bytes;

    private Operation(
            int index,
            Kind kind,
            int file,
            String name,
            String target,
            int position,
            int length,
            boolean lost,
            byte @Nullable [] bytes) {
        this.index = index;
        this.kind = kind;
        this.file = file;
        this.name = name;
        this.target = target;
        this.position = position;
        this.length = length;
        this.lost = lost;
        this.bytes = bytes;
    }

    static Operation ofName(int index, Kind kind, int file, String name, String target) {
        return new Operation(index, kind, file, name, target, 0, 0, false, null);
    }

    static Operation ofLength(int index, Kind kind, int file, String name, int length) {
        return new Operation(index, kind, file, name, "", 0, length, false, null);
    }

    static Operation write(int index, int file, String name, int position, byte[] bytes) {
        return new Operation(index, Kind.WRITE, file, name, "", position, bytes.length, false, bytes);
    }

    /** Creates an fsync. If {@code lost}, it failed, and the data it covered will never be durable. */
    static Operation force(int index, Kind kind, int file, String name, boolean lost) {
        return new Operation(index, kind, file, name, "", 0, 0, lost, null);
    }

    /** The zero-based index in the log. */
    public int index() {
        return index;
    }

    /** The type of the operation. */
    public Kind kind() {
        return kind;
    }

    /** The file's number, which survives renames. */
    public int file() {
        return file;
    }

    /** The name under which the file was opened, or the source of a rename. */
    public String name() {
        return name;
    }

    /** The target of a rename. */
    public String target() {
        return target;
    }

    /** The byte offset of a write. */
    public int position() {
        return position;
    }

    /** The length of a write, or the file length requested by an extension or truncation. */
    public int length() {
        return length;
    }

    /** Whether this is a failed fsync. */
    public boolean lost() {
        return lost;
    }

    /** Returns a copy of a write's bytes. */
    public byte[] written() {
        return bytes().clone();
    }

    /** Returns a write's bytes without copying. */
    byte[] bytes() {
        byte[] written = bytes;
        if (written == null) {
            throw new IllegalStateException("the bytes were discarded after fsync, since history is off: " + this);
        }
        return written;
    }

    /** Drops the bytes, which are not needed once they are durable. */
    void forgetBytes() {
        bytes = null;
    }

    @Override
    public String toString() {
        String what = "#" + index + " " + kind + " " + name;
        return switch (kind) {
            case RENAME -> what + " -> " + target;
            case WRITE -> what + " [" + position + ", " + (position + length) + ")";
            case EXTEND, TRUNCATE -> what + " to " + length;
            case FORCE, FORCE_NAMES -> lost ? what + " (failed)" : what;
            case CREATE, DELETE -> what;
        };
    }
}
