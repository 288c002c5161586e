package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.control.Admission;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/** What an operator is told of a removal that fails after the log has noted it. */
class RemovalTest {

    @Test
    void theRefusalSaysOnceThatTheNodeMayLeave() {
        String why = "no other node takes the lead now";
        ServiceException told =
                Admission.mayLeave(new CompletionException(new ServiceException(Reason.UNAVAILABLE, why)));
        String message = String.valueOf(told.getMessage());
        assertTrue(message.startsWith(why) && message.contains("may leave"), message);
        assertEquals(Reason.UNAVAILABLE, told.reason());
        assertEquals(message, Admission.mayLeave(told).getMessage(), "the next leader has said so already");
    }
}
