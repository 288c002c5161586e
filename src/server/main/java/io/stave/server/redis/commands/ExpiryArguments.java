package io.stave.server.redis.commands;

import io.stave.server.redis.RedisSession;
import io.stave.server.redis.resp.CommandArgs;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.service.Command;
import io.stave.server.service.Value;
import java.util.concurrent.TimeUnit;

/** Parses the expiry arguments of commands. Absolute times are in epoch milliseconds. */
final class ExpiryArguments {

    /** The latest time that can be stored, in the year 10889. Later times are clamped to it. */
    private static final long MAX_EXPIRY = (1L << 48) - 1;

    private ExpiryArguments() {}

    /** Returns whether an argument is EX, PX, EXAT or PXAT. */
    static boolean isOption(CommandArgs words, int index) {
        return words.is(index, "EX") || words.is(index, "PX") || words.is(index, "EXAT") || words.is(index, "PXAT");
    }

    /** Parses the number that follows one of those options. */
    static long ofOption(RedisSession client, CommandArgs words, int index, String command) {
        TimeUnit unit = words.is(index, "EX") || words.is(index, "EXAT") ? TimeUnit.SECONDS : TimeUnit.MILLISECONDS;
        return positive(client, words, index + 1, unit, words.length(index) == 2, command);
    }

    /**
     * Parses an expiry that must be positive.
     *
     * @param isFromNow whether it is relative to now rather than to the epoch
     */
    static long positive(
            RedisSession client, CommandArgs words, int index, TimeUnit unit, boolean isFromNow, String command) {
        if (words.number(index) <= 0) {
            throw invalid(command);
        }
        return of(client, words, index, unit, isFromNow, command);
    }

    /** Parses an expiry that may be zero or negative. */
    static long of(
            RedisSession client, CommandArgs words, int index, TimeUnit unit, boolean isFromNow, String command) {
        long number = words.number(index);
        long factor = unit.toMillis(1);
        long start = isFromNow ? client.now() : 0;
        if (number > Long.MAX_VALUE / factor || number < Long.MIN_VALUE / factor) {
            throw invalid(command);
        }
        if (number * factor > Long.MAX_VALUE - start) {
            throw invalid(command);
        }
        if (isFromNow) {
            return Command.in(Math.min(MAX_EXPIRY - start, number * factor));
        }
        // Values of 0 and below are reserved, so use 1, which is also in the past.
        return Math.max(Value.NEVER + 1, Math.min(MAX_EXPIRY, number * factor));
    }

    private static ReplyException invalid(String command) {
        return new ReplyException("ERR invalid expire time in '" + command + "' command");
    }
}
