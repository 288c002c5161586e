package io.stave.server.cluster.control;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.server.cluster.group.Forms;
import io.stave.server.service.ServiceException;
import org.junit.jupiter.api.Test;

/** When new forms are written, and who is let in then. */
class FormAgreementTest {

    private final FormAgreement planner = new FormAgreement();

    @Test
    void aFormIsWrittenWhenAllMembersKnowIt() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.forms = Forms.FIRST;
        assertEquals(new NodeStep.Agree(Forms.LATEST), planner.next(cluster.state()));
        cluster.old.add(ClusterModel.node(3));
        assertNull(planner.next(cluster.state()));
        cluster.forms = 0;
        assertEquals(new NodeStep.Agree(Forms.FIRST), planner.next(cluster.state()));
    }

    @Test
    void nothingIsAgreedOnWhileAMemberIsAway() {
        ClusterModel cluster = new ClusterModel(3);
        cluster.forms = Forms.FIRST;
        cluster.silent.add(ClusterModel.node(3));
        assertNull(planner.next(cluster.state()), "it may be given its earlier release again");
        cluster.silent.clear();
        cluster.regions = cluster.regions.changing(ClusterModel.node(4).toString());
        assertNull(planner.next(cluster.state()));
    }

    @Test
    void whoseReleaseIsOlderIsNotLetIn() {
        Forms forms = new Forms();
        forms.agreed(Forms.LATEST);
        assertDoesNotThrow(() -> FormAgreement.check(forms, Forms.LATEST));
        assertThrows(ServiceException.class, () -> FormAgreement.check(forms, Forms.FIRST));
    }
}
