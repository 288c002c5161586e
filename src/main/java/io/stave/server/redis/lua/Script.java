package io.stave.server.redis.lua;

import java.util.function.LongConsumer;

/** A script that was read, and can be run any number of times, also at once. */
public final class Script {

    private final FunctionCode function;
    private final long bytes;

    private Script(FunctionCode function, long bytes) {
        this.function = function;
        this.bytes = bytes;
    }

    /**
     * Reads a script.
     *
     * @param source its name in messages
     * @param charge receives the size of each piece of the syntax tree before it is built, and may throw to stop
     * @throws SyntaxException if it is none
     */
    public static Script of(byte[] text, String source, LongConsumer charge) {
        long[] treeBytes = {0};
        FunctionCode function = new Parser(text, source, charge.andThen(bytes -> treeBytes[0] += bytes)).script();
        return new Script(function, text.length + treeBytes[0]);
    }

    /** {@return the approximate size of the syntax tree and its constants} */
    public long bytes() {
        return bytes;
    }

    FunctionCode function() {
        return function;
    }

    /** Says where a script is wrong, and how. */
    public static final class SyntaxException extends RuntimeException {
        private static final long serialVersionUID = 1;

        SyntaxException(String message) {
            super(message, null, false, false);
        }
    }
}
