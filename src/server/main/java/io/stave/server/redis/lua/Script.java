package io.stave.server.redis.lua;

import java.util.function.LongConsumer;

/** A parsed script. It can be run any number of times, including concurrently. */
public final class Script {

    private final FunctionPrototype function;
    private final long bytes;

    private Script(FunctionPrototype function, long bytes) {
        this.function = function;
        this.bytes = bytes;
    }

    /**
     * Parses a script.
     *
     * @param source its name in error messages
     * @param charge receives the size of each piece of the syntax tree before it is built, and may throw to stop
     * @throws SyntaxException if it is invalid
     */
    public static Script of(byte[] text, String source, LongConsumer charge) {
        long[] treeBytes = {0};
        FunctionPrototype function =
                new LuaParser(text, source, charge.andThen(bytes -> treeBytes[0] += bytes)).script();
        return new Script(function, text.length + treeBytes[0]);
    }

    /** {@return the approximate size of the syntax tree and its constants} */
    public long bytes() {
        return bytes;
    }

    FunctionPrototype function() {
        return function;
    }

    /** A syntax error, with its position. */
    public static final class SyntaxException extends RuntimeException {
        private static final long serialVersionUID = 1;

        SyntaxException(String message) {
            super(message, null, false, false);
        }
    }
}
