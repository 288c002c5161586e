package io.stave.server.redis;

import org.jspecify.annotations.Nullable;

/** Records command metrics, coalescing runs of identical commands that arrived together into one update. */
final class CommandCounter {

    private final RedisTraffic traffic;
    private @Nullable RedisCommand definition;
    private @Nullable RedisConnection client;
    private long began;
    private boolean ok;
    private int count;

    CommandCounter(RedisTraffic traffic) {
        this.traffic = traffic;
    }

    /**
     * Counts a command.
     *
     * @param since the {@link System#nanoTime()} at which its last byte arrived
     * @param well whether it succeeded
     */
    void add(RedisCommand what, long since, boolean well, RedisConnection from) {
        if (what == definition && since == began && well == ok && from == client) {
            count++;
            return;
        }
        end();
        definition = what;
        client = from;
        began = since;
        ok = well;
        count = 1;
    }

    /** Flushes the current run. Call after all ready replies have been sent. */
    void end() {
        if (definition != null && client != null) {
            definition.kind().ended(began, count, ok, client);
            traffic.commands.add(count);
        }
        definition = null;
        client = null;
    }
}
