package io.stave.server.redis.lua;

/** An error that a script has raised, or met; it can catch them. */
public final class LuaError extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final transient Object value;
    private final String source;
    private final int line;

    /**
     * Creates it.
     *
     * @param value what the script gets if it catches it
     * @param source the name of the code that was running
     */
    LuaError(Object value, String source, int line) {
        super(describe(value), null, false, false);
        this.value = value;
        this.source = source;
        this.line = line;
    }

    private static String describe(Object value) {
        LuaString text = Operators.toText(value);
        return text != null ? text.toString() : value instanceof Boolean ? value.toString() : Operators.type(value);
    }

    public Object value() {
        return value;
    }

    /** The name of the code that was running. */
    public String source() {
        return source;
    }

    /** The line that was running; 0 if none. */
    public int line() {
        return line;
    }
}
