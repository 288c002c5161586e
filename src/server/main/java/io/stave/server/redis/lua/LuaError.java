package io.stave.server.redis.lua;

/** A Lua runtime error, which scripts can catch with {@code pcall}. */
public final class LuaError extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final transient Object value;
    private final String source;
    private final int line;

    /**
     * Creates an error.
     *
     * @param value what a script receives when it catches the error
     * @param source the name of the running chunk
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

    /** Returns the name of the chunk that was running. */
    public String source() {
        return source;
    }

    /** Returns the line that was running, or 0 if there was none. */
    public int line() {
        return line;
    }
}
