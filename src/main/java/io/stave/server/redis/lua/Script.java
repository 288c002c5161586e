package io.stave.server.redis.lua;

/** A script that was read, and can be run any number of times, also at once. */
public final class Script {

    private final FunctionCode function;

    private Script(FunctionCode function) {
        this.function = function;
    }

    /**
     * Reads a script.
     *
     * @param source its name in messages
     * @throws SyntaxException if it is none
     */
    public static Script of(byte[] text, String source) {
        return new Script(new Parser(text, source).script());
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
