package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.Struct;
import io.stave.server.cluster.wire.Fields;
import org.junit.jupiter.api.Test;

class FormsTest {

    /** A leader of that release would else take all for nodes that know more than itself. */
    @Test
    void theFirstReleaseHearsOfNothingNewerThanItself() {
        Struct said = Forms.encode(Forms.LATEST);
        assertEquals(2, Fields.number(said, "forms"));
        assertEquals(Forms.LATEST, Forms.decode(said));
    }

    @Test
    void whatTheFirstReleaseSaysIsBelievedUpToWhatItKnew() {
        assertEquals(0, Forms.decode(Fields.of()));
        assertEquals(2, Forms.decode(Fields.of("forms", 2)));
        assertEquals(2, Forms.decode(Fields.of("forms", 3)));
    }
}
