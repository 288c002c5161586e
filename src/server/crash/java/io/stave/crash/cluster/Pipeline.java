package io.stave.crash.cluster;

import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/** A workload that pipelines several commands. Each read must see the writes before it and none after it. */
final class Pipeline implements ClientWorkload {

    /** One call in this many sends a pipeline. */
    private static final int SENT = 100;

    private final String key;
    private int count;

    /** No other client may use the key. */
    Pipeline(String key) {
        this.key = key;
    }

    @Override
    public boolean run(Connections at, SplittableRandom random) throws IOException {
        if (random.nextInt(SENT) > 0) {
            return true;
        }
        String first = String.valueOf(++count);
        String second = String.valueOf(++count);
        List<Response> responses = new ArrayList<>();
        responses.add(at.redis()
                .call(new Request("SET " + key + " " + first + "\r\nGET " + key + "\r\nSET " + key + " " + second
                        + "\r\nGET " + key + "\r\nDEL " + key + "\r\nGET " + key + "\r\n")));
        while (responses.size() < 6) {
            responses.add(at.redis().read());
        }
        check(responses, first, second);
        return responses.stream().noneMatch(Response::isRefused);
    }

    /** Checks the replies to: set the first value, get, set the second, get, delete, get. */
    static void check(List<Response> responses, String first, String second) {
        if (responses.stream().allMatch(Response::isDone)) { // otherwise the key's state is unknown
            List<String> read = List.of(
                    responses.get(1).text(),
                    responses.get(3).text(),
                    responses.get(5).text());
            if (!read.equals(List.of(first, second, ""))) {
                throw new AssertionError("a pipeline set " + first + " and " + second
                        + " and deleted the key, but read " + read + " after each step");
            }
        }
    }
}
