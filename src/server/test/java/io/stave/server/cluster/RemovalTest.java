package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.control.MembershipService;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/** Tests the error that an operator gets when a removal fails after it was committed to the log. */
class RemovalTest {

    @Test
    void failedNodeRemovalWarnsOnceThatTheNodeMayStillLeave() {
        String why = "no other node has taken over leadership yet";
        ServiceException reported =
                MembershipService.mayLeave(new CompletionException(new ServiceException(Reason.UNAVAILABLE, why)));
        String message = String.valueOf(reported.getMessage());
        assertTrue(message.startsWith(why) && message.contains("may leave"), message);
        assertEquals(Reason.UNAVAILABLE, reported.reason());
        assertEquals(
                message, MembershipService.mayLeave(reported).getMessage(), "the warning should not be added twice");
    }

    @Test
    void removalWarningFromAnOlderReleaseIsNotDuplicated() {
        String released = "no other node takes the lead now. If the node is still joining, it may leave all the same;"
                + " 'stave cluster status' shows that";
        ServiceException forwarded = new ServiceException(Reason.UNAVAILABLE, released);
        assertEquals(released, MembershipService.mayLeave(forwarded).getMessage());
    }
}
