package io.stave.server.cluster.wire;

import com.google.protobuf.Message;
import org.jspecify.annotations.Nullable;

/**
 * The decisions of a {@link PeerLink} that depend on the clocks at both ends, with messages delivered by a simulation.
 */
public final class SimulatedLink {

    private final RemoteClock clock;

    /** When the other end has accepted the connection, by the clock there. */
    private final long accepted;

    /** Creates it when both ends have these times. */
    public SimulatedLink(long here, long there) {
        clock = new RemoteClock(here);
        accepted = there;
    }

    /** Until when a request may be carried out that is sent now, by the clock of the other end; 0 if at any time. */
    public long until(Message request, long millis, long here) {
        long nanos = PeerLink.maxTransitNanos(request, millis);
        return nanos == 0 ? 0 : accepted + clock.at(here + nanos);
    }

    /**
     * An answer has come.
     *
     * @param asked when the request was sent
     * @param there what time it was at the other end when it sent this
     */
    public void answered(Message answer, long asked, long there, long here, PeerLink.Callback callback) {
        boolean isLate = clock.isLate(there - accepted, asked, here);
        clock.observe(there - accepted, here);
        if (isLate) {
            callback.accept(null, new LateResponseException(answer));
        } else {
            callback.accept(answer, null);
        }
    }

    /** Something else has come that was sent at a time of the other end. */
    public void heard(long there, long here) {
        clock.observe(there - accepted, here);
    }

    /** What somebody is told whose request was not carried out, and never will be. */
    public static Throwable undone(@Nullable String why) {
        return new NotExecutedException(why);
    }
}
