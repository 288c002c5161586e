package io.stave.server.service;

import io.stave.server.service.KeyState.Write;
import org.jspecify.annotations.Nullable;

/** The result of a command. */
public final class Result {

    /** The outcome of a command. Ordinals are stored in results, so add new constants at the end. */
    public enum Status {
        /** The command was applied. */
        DONE,
        /** Its condition did not hold, or there was nothing to do. */
        NOT_DONE,
        /** The key does not exist. */
        ABSENT,
        /** The value, or the sum, is not a number of the required kind. */
        NOT_A_NUMBER,
        /** The sum does not fit into 64 bits. */
        OVERFLOW,
        /** Values longer than {@link Value#CHUNK_LENGTH} can be put and read, but not modified in part. */
        TOO_LONG,
        /**
         * The write is stored until the cluster has a leader. {@link #number()} is the number of nodes that hold it.
         */
        HANDED_OFF,
        /** The key's value has the wrong {@linkplain Value.Type type} for the command. */
        WRONG_TYPE
    }

    private final Status status;
    private final @Nullable Value value;
    private final long number;
    private final @Nullable Write write;

    private Result(Status status, @Nullable Value value, long number, @Nullable Write write) {
        this.status = status;
        this.value = value;
        this.number = number;
        this.write = write;
    }

    static Result of(Status status) {
        return new Result(status, null, 0, null);
    }

    static Result of(Status status, @Nullable Value value) {
        return new Result(status, value, 0, null);
    }

    public static Result notDone(long number) {
        return new Result(Status.NOT_DONE, null, number, null);
    }

    /** {@return the result of a hand-off that is stored on this many nodes} */
    public static Result handedOff(int nodes) {
        return new Result(Status.HANDED_OFF, null, nodes, null);
    }

    static Result done(@Nullable Value value, long number, Write write) {
        return new Result(Status.DONE, value, number, write);
    }

    public static Result done(@Nullable Value value, long number) {
        return new Result(Status.DONE, value, number, null);
    }

    /** The stored result of an earlier execution of the same request. */
    public static Result replayed(Status status, long number, @Nullable Write write) {
        return new Result(status, null, number, write);
    }

    /** A result received from another node. */
    public static Result received(Status status, @Nullable Value value, long number, long version) {
        Write write = version == 0 ? null : new Write(NamespacedKey.internal(NamespacedKey.SERVICE), null);
        if (write != null) {
            write.setVersion(version);
        }
        return new Result(status, value, number, write);
    }

    /**
     * Returns the result with its times shifted forward by {@code millis}.
     *
     * @param isTime whether {@link #number()} is a time
     */
    Result ahead(long millis, boolean isTime) {
        return new Result(
                status,
                value == null ? null : value.ahead(millis),
                isTime && number != Value.NEVER ? number + millis : number,
                write);
    }

    /** {@return this result without its value} */
    public Result withoutValue() {
        return new Result(status, null, number, write);
    }

    /** The command's write, or null. */
    public @Nullable Write write() {
        return write;
    }

    public Status status() {
        return status;
    }

    /** {@return whether the command was applied} */
    public boolean done() {
        return status == Status.DONE;
    }

    /** {@return the value that was read or, if requested, the one that was replaced} */
    public @Nullable Value value() {
        return value;
    }

    /** {@return the new value of a counter, the new length after a partial write, or the expiry of a put} */
    public long number() {
        return number;
    }

    /** {@return the version of the write; 0 if nothing was written} */
    public long version() {
        return write == null ? 0 : write.version();
    }
}
