package io.stave.crash.cluster;

import io.stave.crash.support.ServerConnection.Request;
import io.stave.crash.support.ServerConnection.Response;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/**
 * A workload that sends requests with an {@code Idempotency-Key} and resends them later. The response must equal the
 * original one.
 */
final class RepeatedRequests implements ClientWorkload {

    /** One call in this many resends a request. */
    private static final int AGAIN = 40;

    private static final int KEPT = 20;

    private record Completed(Request request, Response response) {}

    private final List<Completed> known = new ArrayList<>();

    /** Records a request's response, if the request was executed. */
    void add(Request request, Response response, SplittableRandom random) {
        if (response.isDone() || response.isUnmet()) {
            if (known.size() == KEPT) {
                known.remove(random.nextInt(KEPT));
            }
            known.add(new Completed(request, response));
        }
    }

    @Override
    public boolean run(Connections at, SplittableRandom random) throws IOException {
        if (known.isEmpty() || random.nextInt(AGAIN) > 0) {
            return true;
        }
        Completed first = known.get(random.nextInt(known.size()));
        boolean other = first.request.value().length > 0 && random.nextInt(4) == 0;
        Response response = at.web().call(other ? withOtherContent(first.request) : first.request);
        if (!response.isRefused() && !response.isUnknown()) {
            check(first.request, first.response, response, other);
        }
        return !response.isRefused();
    }

    private static Request withOtherContent(Request request) {
        byte[] value = request.value().clone();
        value[0]++;
        return new Request(request.before(), value, request.after());
    }

    /**
     * Checks the response to a repeated request.
     *
     * @param other whether it was resent with different content
     */
    static void check(Request request, Response first, Response now, boolean other) {
        boolean isRight = other
                ? now.status() == 422
                : now.status() == first.status() && (first.status() != 200 || now.version() == first.version());
        if (!isRight) {
            throw new AssertionError("a request got " + first + ", version " + first.version()
                    + ", and " + (other ? "with different content" : "when repeated") + " got " + now + ", version "
                    + now.version() + ": " + request.before().strip());
        }
    }
}
