package io.stave.server.redis.resp;

/** Ends a command with an error, in the words that Redis has for it. */
public final class ReplyException extends RuntimeException {

    private static final long serialVersionUID = 1;

    public static final String SYNTAX = "ERR syntax error";
    public static final String NOT_AN_INTEGER = "ERR value is not an integer or out of range";
    public static final String NOT_A_FLOAT = "ERR value is not a valid float";

    public static final String WRONG_TYPE = "WRONGTYPE Operation against a key holding the wrong kind of value";

    /** Creates it with the whole line, the word before the text included. */
    public ReplyException(String line) {
        super(line, null, false, false);
    }
}
