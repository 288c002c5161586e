package io.stave.server.lua;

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
        super(value instanceof LuaString text ? text.toString() : Operators.type(value), null, false, false);
        this.value = value;
        this.source = source;
        this.line = line;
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
