package io.stave.server.redis.commands;

import io.stave.server.redis.Client;
import io.stave.server.redis.resp.ReplyException;
import io.stave.server.redis.resp.Words;
import io.stave.server.service.Command;
import io.stave.server.service.Value;
import java.util.concurrent.TimeUnit;

/** Points in time as commands name them, in milliseconds since 1970. */
final class Expiry {

    /** The last one that can be stored, in the year 10889; later ones become this one. */
    private static final long LAST = (1L << 48) - 1;

    private Expiry() {}

    /** Whether a word is EX, PX, EXAT or PXAT. */
    static boolean isOption(Words words, int index) {
        return words.is(index, "EX") || words.is(index, "PX") || words.is(index, "EXAT") || words.is(index, "PXAT");
    }

    /** Reads the number after such a word. */
    static long ofOption(Client client, Words words, int index, String command) {
        TimeUnit unit = words.is(index, "EX") || words.is(index, "EXAT") ? TimeUnit.SECONDS : TimeUnit.MILLISECONDS;
        return positive(client, words, index + 1, unit, words.length(index) == 2, command);
    }

    /**
     * Reads a number that must be positive.
     *
     * @param isFromNow whether it is counted from now on, not from 1970
     */
    static long positive(Client client, Words words, int index, TimeUnit unit, boolean isFromNow, String command) {
        if (words.number(index) <= 0) {
            throw invalid(command);
        }
        return of(client, words, index, unit, isFromNow, command);
    }

    /** Likewise, but a time that is past is one too. */
    static long of(Client client, Words words, int index, TimeUnit unit, boolean isFromNow, String command) {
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
            return Command.in(Math.min(LAST - start, number * factor));
        }
        // 0 and less have meanings of their own, and are past like 1.
        return Math.max(Value.NEVER + 1, Math.min(LAST, number * factor));
    }

    private static ReplyException invalid(String command) {
        return new ReplyException("ERR invalid expire time in '" + command + "' command");
    }
}
