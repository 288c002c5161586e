package io.stave.server.redis;

import io.stave.server.metrics.RequestMetrics;
import io.stave.server.redis.RedisCommand.Group;
import io.stave.server.redis.RedisCommand.Handler;
import io.stave.server.redis.RedisCommand.KeySpec;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.ReplyException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** A case-insensitive hash table of Redis commands by name. */
public final class RedisCommandTable {

    /** A power of two, far larger than the number of commands so that collisions are rare. */
    private static final int TABLE_SIZE = 512;

    private final RequestMetrics requests;
    private final @Nullable RedisCommand[] slots = new RedisCommand[TABLE_SIZE];
    private final List<RedisCommand> all = new ArrayList<>();
    private final RedisCommand unknown;

    public RedisCommandTable(RequestMetrics requests) {
        this.requests = requests;
        this.unknown = new RedisCommand("UNKNOWN", -1, Group.SERVER, KeySpec.NONE, (client, words) -> {}, requests);
    }

    public void add(String name, int arity, Group group, KeySpec keys, Handler handler) {
        RedisCommand definition = new RedisCommand(name, arity, group, keys, handler, requests);
        int place = CommandArgs.hash(name) & TABLE_SIZE - 1;
        while (slots[place] != null) {
            place = place + 1 & TABLE_SIZE - 1;
        }
        slots[place] = definition;
        all.add(definition);
    }

    public List<RedisCommand> all() {
        return all;
    }

    public RedisCommand unknown() {
        return unknown;
    }

    /** {@return the command named by the first argument, or {@link #unknown}} */
    RedisCommand find(CommandArgs words) {
        return words.count() == 0 ? unknown : find(words, 0);
    }

    /** {@return the command named by the given argument, or {@link #unknown}} */
    public RedisCommand find(CommandArgs words, int index) {
        int place = words.hash(index) & TABLE_SIZE - 1;
        for (RedisCommand definition = slots[place]; definition != null; definition = slots[place]) {
            if (words.is(index, definition.name)) {
                return definition;
            }
            place = place + 1 & TABLE_SIZE - 1;
        }
        return unknown;
    }

    /** Detects an HTTP request, such as one that a web page has made a browser send to this port. */
    boolean isHttp(CommandArgs words) {
        boolean hasVersion = words.count() == 3 && words.prefix(2, 5).equals("HTTP/");
        return hasVersion || words.is(0, "POST") || words.is(0, "HOST:");
    }

    /** Returns the error for an unknown command. */
    static ReplyException unknown(CommandArgs words) {
        String name = words.prefix(0, 128);
        if (name.matches("(?i)fcall.*")) {
            // Some clients retry forever with another function command if the error says "unknown command".
            return new ReplyException("ERR this server does not support functions, so '" + name + "' is not available");
        }
        int longest = 128;
        StringBuilder beginning = new StringBuilder();
        for (int i = 1; i < words.count() && beginning.length() < longest; i++) {
            beginning.append('\'').append(words.prefix(i, longest - beginning.length()));
            beginning.append("' ");
        }
        return new ReplyException("ERR unknown command '" + name + "', with args beginning with: " + beginning);
    }

    /** Returns the error for an unknown subcommand. */
    public static ReplyException unknownSubcommand(CommandArgs words) {
        String name = words.text(0).toUpperCase(Locale.ROOT);
        return new ReplyException("ERR unknown subcommand '" + words.prefix(1, 128) + "'. Try " + name + " HELP.");
    }
}
