package io.stave.server.access;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.access.Grant.Right;
import io.stave.server.service.Namespace;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Tests that a token allows exactly what it grants, for any request. */
class GrantTest {

    private static final Namespace OWN = Namespace.of("own");
    private static final Namespace OTHER = Namespace.of("other");

    private static boolean allows(Right right, @Nullable Namespace of, Right needed, @Nullable Namespace wanted) {
        try {
            new Grant("token", right, of).check(needed, wanted);
            return true;
        } catch (AccessException e) {
            return false;
        }
    }

    @Test
    void tokenGrantsItsRightAndLowerOnesOnlyInItsNamespace() {
        for (Right right : Right.values()) {
            for (Right needed : Right.values()) {
                boolean isEnough = needed.ordinal() <= right.ordinal();
                String what = right + " for " + needed;
                assertEquals(isEnough, allows(right, null, needed, OTHER), what);
                assertEquals(isEnough, allows(right, null, needed, null), what);
                assertEquals(isEnough, allows(right, OWN, needed, OWN), what);
                assertEquals(false, allows(right, OWN, needed, OTHER), what);
                assertEquals(false, allows(right, OWN, needed, null), what);
            }
        }
    }
}
