package io.stave.server.cluster.wire;

import com.google.protobuf.Message;
import org.jspecify.annotations.Nullable;

/**
 * The decisions of a {@link PeerLink} that depend on the clocks at both ends, with messages delivered by a simulation.
 */
public final class SimulatedLink {

    private final RemoteClock clock;

    /** When the remote end accepted the connection, by its clock. */
    private final long accepted;

    /** Creates a link, given the current time at each end. */
    public SimulatedLink(long localNanos, long remoteNanos) {
        clock = new RemoteClock(localNanos);
        accepted = remoteNanos;
    }

    /** The deadline of a request sent now, by the remote clock, or 0 if it has none. */
    public long until(Message request, long millis, long localNanos) {
        long nanos = PeerLink.maxTransitNanos(request, millis);
        return nanos == 0 ? 0 : accepted + clock.at(localNanos + nanos);
    }

    /**
     * Handles a response.
     *
     * @param sentAt when the request was sent
     * @param remoteNanos the remote time at which the response was sent
     */
    public void answered(Message response, long sentAt, long remoteNanos, long localNanos, PeerLink.Callback callback) {
        boolean isLate = clock.isLate(remoteNanos - accepted, sentAt, localNanos);
        clock.observe(remoteNanos - accepted, localNanos);
        if (isLate) {
            callback.accept(null, new LateResponseException(response));
        } else {
            callback.accept(response, null);
        }
    }

    /** Handles any other message, sent at the given remote time. */
    public void heard(long remoteNanos, long localNanos) {
        clock.observe(remoteNanos - accepted, localNanos);
    }

    /** The exception for a request that was not executed and never will be. */
    public static Throwable undone(@Nullable String why) {
        return new NotExecutedException(why);
    }
}
