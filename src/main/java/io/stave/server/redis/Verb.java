package io.stave.server.redis;

import io.stave.server.metrics.Requests;
import io.stave.server.metrics.Requests.Kind;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.util.Grant.Right;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** A command by its name, and how it is carried out. */
public final class Verb {

    /** Does what a command says, or has it done. */
    @FunctionalInterface
    public interface Handler {

        /**
         * Sees to exactly one reply.
         *
         * @throws ReplyException to reply with an error
         */
        void run(Client client, Words words);
    }

    /** Which of its words are keys: from the first to the last in steps; a last of -1 is the last word. */
    public record Keys(int first, int last, int step) {
        public static final Keys NONE = new Keys(0, 0, 0);
        public static final Keys ONE = new Keys(1, 1, 1);
        public static final Keys TWO = new Keys(1, 2, 1);
        public static final Keys ALL = new Keys(1, -1, 1);
        public static final Keys PAIRS = new Keys(1, -1, 2);
    }

    /** What it is about, and with that who may use it when. */
    public enum Group {
        /** Reads keys; may stand in a transaction. */
        READ,
        /** Changes keys; may stand in a transaction. */
        WRITE,
        /** Reads a whole namespace. */
        READ_ALL,
        /** Runs a script; allowed in a transaction, but not in a script. */
        SCRIPT,
        /** Sends a message to whoever listens; may stand in a transaction. */
        PUBLISH,
        /** Changes to what a client listens; may stand in a transaction, but in no script. */
        SUBSCRIBE,
        /** Changes a whole namespace. */
        WRITE_ALL,
        /** About the connection; may stand in a transaction. */
        CONNECTION,
        /** About the server. */
        SERVER,
        /** For those who have not yet said who they are, too. */
        STRANGERS,
        /** Begins, ends or guards a transaction. */
        TRANSACTION
    }

    final String name;
    public final int arity;
    public final Group group;
    public final Keys keys;
    public final Handler handler;

    private final Requests requests;
    private @Nullable Kind kind;

    /**
     * Creates it.
     *
     * @param name in capital letters
     * @param arity how many words it has, the name included; negative if it may have more
     */
    Verb(String name, int arity, Group group, Keys keys, Handler handler, Requests requests) {
        this.name = name;
        this.arity = arity;
        this.group = group;
        this.keys = keys;
        this.handler = handler;
        this.requests = requests;
    }

    public String lowerCase() {
        return name.toLowerCase(Locale.ROOT);
    }

    /** Where its requests are counted; made when the first one ends, so that the figures have only what is used. */
    Kind kind() {
        Kind known = kind;
        if (known == null) {
            known = requests.kind("redis", lowerCase());
            kind = known;
        }
        return known;
    }

    /** Whether it is about keys or messages, so that its user needs a right to their namespace. */
    public boolean isAboutKeys() {
        return group.compareTo(Group.WRITE_ALL) <= 0;
    }

    /** The right that its user needs. */
    public Right right() {
        return switch (group) {
            case WRITE -> Right.WRITE;
            case WRITE_ALL -> Right.ADMIN;
            case PUBLISH -> Right.WRITE;
            default -> Right.READ;
        };
    }

    /** Whether it runs a script: these follow each other without a wait, and all others wait for them. */
    boolean isScript() {
        return group == Group.SCRIPT;
    }

    /** Whether it may stand in a transaction. */
    public boolean mayBeQueued() {
        return switch (group) {
            case READ, WRITE, SCRIPT, PUBLISH, SUBSCRIBE, CONNECTION -> true;
            default -> false;
        };
    }

    /** Whether a client may use it that listens and speaks RESP2, where replies look like messages. */
    boolean isForSubscribers() {
        return group == Group.SUBSCRIBE || name.equals("PING") || name.equals("QUIT") || name.equals("RESET");
    }
}
