package io.stave.crash.cluster;

import io.stave.crash.check.RateLimitHistory;
import io.stave.crash.support.ServerConnection.Answer;
import java.io.IOException;
import java.util.SplittableRandom;
import java.util.function.IntFunction;

/**
 * Asks for turns of an {@link RateLimitHistory} by a script that reads, decides and writes, as rate limiters for Redis
 * do. The script counts twice, in a string and in a hash. Now and then it has keyspace notifications begin or end.
 */
final class ScriptWorkload implements ClientWorkload {

    /** One call in so many asks, and one in so many changes the notifications. */
    private static final int USED = 10;

    private static final int NOTIFIED = 500;

    private static final String SCRIPT = "local n = tonumber(redis.call('get', KEYS[1]) or 0)"
            + " if n >= " + RateLimitHistory.LIMIT + " then return {0, 0} end"
            + " redis.call('set', KEYS[1], n + 1)"
            + " return {n + 1, redis.call('hincrby', KEYS[2], 'turns', 1)}";

    private final IntFunction<RateLimitHistory> allowances;

    /** The first one of which this client does not know that it is used up. */
    private int number;

    /**
     * Creates it.
     *
     * @param allowances by their numbers; the same for all clients
     */
    ScriptWorkload(IntFunction<RateLimitHistory> allowances) {
        this.allowances = allowances;
    }

    @Override
    public boolean run(Connections at, SplittableRandom random) throws IOException {
        if (random.nextInt(NOTIFIED) == 0) {
            String events = random.nextBoolean() ? "KEA" : "\"\"";
            return !at.redis()
                    .call("CONFIG SET notify-keyspace-events " + events)
                    .isRefused();
        }
        if (random.nextInt(USED) > 0) {
            return true;
        }
        RateLimitHistory allowance = allowances.apply(number);
        String key = "{allowance-" + number + "}";
        long before = allowance.ask();
        Answer answer = at.redis().call("EVAL \"" + SCRIPT + "\" 2 " + key + " " + key + "hash");
        if (answer.isRefused()) {
            allowance.refused();
        } else if (answer.status() == 200) {
            long turn = answer.number();
            if (answer.elements().get(1).number() != turn) {
                throw new AssertionError("half of a script has taken effect, before turn " + turn + " of " + key);
            }
            allowance.answered(turn, before);
            number += turn == 0 ? 1 : 0;
        }
        return !answer.isRefused();
    }
}
