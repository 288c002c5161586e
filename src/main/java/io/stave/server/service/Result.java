package io.stave.server.service;

import io.stave.server.service.State.Write;
import org.jspecify.annotations.Nullable;

/** What became of a command. */
public final class Result {

    /** How a command can end. The order is that of the numbers in stored answers: new ones go to the end. */
    public enum Status {
        /** It did what it says. */
        DONE,
        /** Its condition did not hold, or there was nothing to do. */
        NOT_DONE,
        /** There is no such key. */
        ABSENT,
        /** The value is no number of the kind, or the sum would be none. */
        NOT_A_NUMBER,
        /** The sum does not fit into 64 bits. */
        OVERFLOW,
        /** Values longer than {@link Value#CHUNK_LENGTH} are put and read, but not changed in part. */
        TOO_LONG,
        /** The node keeps it until somebody leads the cluster; {@link #number()} is how many nodes do. */
        HANDED_OFF,
        /** The key has a value of another {@linkplain Value.Type type} than the command is about. */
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

    static Result notDone(long number) {
        return new Result(Status.NOT_DONE, null, number, null);
    }

    /** {@return what is said of a write that so many nodes keep for the cluster} */
    public static Result handedOff(int nodes) {
        return new Result(Status.HANDED_OFF, null, nodes, null);
    }

    static Result done(@Nullable Value value, long number, Write write) {
        return new Result(Status.DONE, value, number, write);
    }

    static Result done(@Nullable Value value, long number) {
        return new Result(Status.DONE, value, number, null);
    }

    /** An answer that was given before, to the same request. */
    public static Result again(Status status, long number, @Nullable Write write) {
        return new Result(status, null, number, write);
    }

    /** An answer that another node gave. */
    public static Result received(Status status, @Nullable Value value, long number, long version) {
        Write write = version == 0 ? null : new Write(Key.ofService(Key.SERVICE), null);
        if (write != null) {
            write.numbered(version);
        }
        return new Result(status, value, number, write);
    }

    /**
     * The same with its times by another clock, which is ahead by so many milliseconds.
     *
     * @param isTime whether {@link #number()} is one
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

    /** What it wrote, if anything. */
    public @Nullable Write write() {
        return write;
    }

    /** {@return how it ended} */
    public Status status() {
        return status;
    }

    /** {@return whether it did what it says} */
    public boolean done() {
        return status == Status.DONE;
    }

    /** {@return the value that was read, or the one that was replaced if it was asked for} */
    public @Nullable Value value() {
        return value;
    }

    /** {@return the new value of a counter, the new length of what was changed in part, or when a put value expires} */
    public long number() {
        return number;
    }

    /** {@return the version of the write; 0 if nothing was written} */
    public long version() {
        return write == null ? 0 : write.version();
    }
}
