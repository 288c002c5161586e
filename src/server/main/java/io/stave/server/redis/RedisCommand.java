package io.stave.server.redis;

import io.stave.server.access.Grant.Right;
import io.stave.server.metrics.RequestMetrics;
import io.stave.server.metrics.RequestMetrics.Kind;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.ReplyException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The definition of a Redis command: name, arity, key positions, category and handler. */
public final class RedisCommand {

    /** Implements a command. */
    @FunctionalInterface
    public interface Handler {

        /**
         * Executes the command, producing exactly one reply.
         *
         * @throws ReplyException to reply with an error
         */
        void run(RedisSession client, CommandArgs words);
    }

    /** The positions of the key arguments, as in {@code COMMAND INFO}. A {@code last} of -1 means the last argument. */
    public record KeySpec(int first, int last, int step) {
        public static final KeySpec NONE = new KeySpec(0, 0, 0);
        public static final KeySpec ONE = new KeySpec(1, 1, 1);
        public static final KeySpec TWO = new KeySpec(1, 2, 1);
        public static final KeySpec ALL = new KeySpec(1, -1, 1);
        public static final KeySpec PAIRS = new KeySpec(1, -1, 2);
    }

    /** The command's category, which determines the permission it needs and where it is allowed. */
    public enum Group {
        /** Reads keys; allowed in a transaction. */
        READ,
        /** Writes keys; allowed in a transaction. */
        WRITE,
        /** Reads a whole namespace. */
        READ_ALL,
        /** Runs a script; allowed in a transaction, but not in a script. */
        SCRIPT,
        /** Publishes a message; allowed in a transaction. */
        PUBLISH,
        /** Changes subscriptions; allowed in a transaction, but not in a script. */
        SUBSCRIBE,
        /** Modifies a whole namespace. */
        WRITE_ALL,
        /** Affects only the connection; allowed in a transaction. */
        CONNECTION,
        /** Queries or administers the server. */
        SERVER,
        /** Allowed before authentication. */
        NO_AUTH,
        /** Controls a transaction. */
        TRANSACTION
    }

    final String name;
    public final int arity;
    public final Group group;
    public final KeySpec keys;
    public final Handler handler;

    private final RequestMetrics requests;
    private @Nullable Kind kind;

    /**
     * Defines a command.
     *
     * @param name in upper case
     * @param arity the number of arguments including the name; negative for a minimum
     */
    RedisCommand(String name, int arity, Group group, KeySpec keys, Handler handler, RequestMetrics requests) {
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

    /** Returns this command's metrics. They are registered on first use, so unused commands do not appear. */
    Kind kind() {
        Kind known = kind;
        if (known == null) {
            known = requests.kind("redis", lowerCase());
            kind = known;
        }
        return known;
    }

    /** Returns whether the command accesses keys or channels, and so needs a permission on their namespace. */
    public boolean accessesNamespace() {
        return group.compareTo(Group.WRITE_ALL) <= 0;
    }

    /** Returns the permission required. */
    public Right right() {
        return switch (group) {
            case WRITE -> Right.WRITE;
            case WRITE_ALL -> Right.ADMIN;
            case PUBLISH -> Right.WRITE;
            default -> Right.READ;
        };
    }

    /** Returns whether it runs a script. Consecutive scripts are pipelined; other commands wait for them. */
    boolean isScript() {
        return group == Group.SCRIPT;
    }

    /** Returns whether it is allowed in a transaction. */
    public boolean mayBeQueued() {
        return switch (group) {
            case READ, WRITE, SCRIPT, PUBLISH, SUBSCRIBE, CONNECTION -> true;
            default -> false;
        };
    }

    /** Returns whether a subscribed RESP2 client may use it. In RESP2, replies are indistinguishable from messages. */
    boolean isAllowedWhileSubscribed() {
        return group == Group.SUBSCRIBE || name.equals("PING") || name.equals("QUIT") || name.equals("RESET");
    }
}
