package io.stave.server.service;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.StoreClosedException;
import org.junit.jupiter.api.Test;

class ServiceExceptionTest {

    /** A replica closes its store while it installs a snapshot. */
    @Test
    void closedStoreAsksTheClientToRetry() {
        ServiceException refusal = ServiceException.refusal(new StoreClosedException());

        assertEquals(ServiceException.Reason.UNAVAILABLE, refusal.reason());
        assertEquals("the data of this node is being reopened or closed; try again", refusal.getMessage());
    }
}
