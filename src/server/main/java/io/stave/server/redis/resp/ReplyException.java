package io.stave.server.redis.resp;

/** Fails a command with a Redis error reply. */
public final class ReplyException extends RuntimeException {

    private static final long serialVersionUID = 1;

    public static final String SYNTAX = "ERR syntax error";
    public static final String NOT_AN_INTEGER = "ERR value is not an integer or out of range";
    public static final String NOT_A_FLOAT = "ERR value is not a valid float";

    public static final String WRONG_TYPE = "WRONGTYPE Operation against a key holding the wrong kind of value";

    /** Takes the complete error line, including the leading code. */
    public ReplyException(String line) {
        super(line, null, false, false);
    }
}
