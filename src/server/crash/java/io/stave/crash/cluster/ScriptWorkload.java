package io.stave.crash.cluster;

import io.stave.crash.check.RateLimitHistory;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.SplittableRandom;
import java.util.function.IntFunction;

/**
 * A workload that requests permits of a {@link RateLimitHistory} with a read-modify-write script, as Redis rate
 * limiters do. The script keeps the count in both a string and a hash. The workload occasionally toggles keyspace
 * notifications.
 */
final class ScriptWorkload implements ClientWorkload {

    /** One call in {@code USED} runs the script; one in {@code NOTIFIED} changes the notification settings. */
    private static final int USED = 10;

    private static final int NOTIFIED = 500;

    private static final String SCRIPT = "local n = tonumber(redis.call('get', KEYS[1]) or 0)"
            + " if n >= " + RateLimitHistory.LIMIT + " then return {0, 0} end"
            + " redis.call('set', KEYS[1], n + 1)"
            + " return {n + 1, redis.call('hincrby', KEYS[2], 'turns', 1)}";

    private final IntFunction<RateLimitHistory> allowances;

    /** The first allowance that this client does not know to be exhausted. */
    private int number;

    /**
     * Creates the workload.
     *
     * @param allowances by number; shared by all clients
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
        Response response = at.redis().call("EVAL \"" + SCRIPT + "\" 2 " + key + " " + key + "hash");
        if (response.isRefused()) {
            allowance.refused();
        } else if (response.status() == 200) {
            long permit = response.number();
            if (response.elements().get(1).number() != permit) {
                throw new AssertionError("a script was applied only in part, before permit " + permit + " of " + key);
            }
            allowance.checkResponse(permit, before);
            number += permit == 0 ? 1 : 0;
        }
        return !response.isRefused();
    }
}
