package io.stave.engine.transaction;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.io.SimulatedDirectory;
import java.time.InstantSource;
import org.junit.jupiter.api.Test;

/** Tests the queue with a turn so short that every running holder is slow. */
class RangeClaimsTest {

    @Test
    void slowHolderDelaysOnlyTheFirstWaiter() {
        RangeClaims claims = new RangeClaims(1);
        try (Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), false);
                TransactionAttempt attempt =
                        new TransactionAttempt(store, ExpiryClock.of(InstantSource.system()), null);
                RangeClaims.Claim slow = claims.newClaim()) {
            byte[] key = {1};
            assertFalse(attempt.contains(key));
            attempt.write(key, key, WriteOptions.defaults());
            slow.awaitTurn(attempt, 1);

            try (RangeClaims.Claim first = claims.newClaim()) {
                assertTrue(first.mustWait(attempt));
                first.awaitTurn(attempt, 0);
            }
            assertFalse(claims.newClaim().mustWait(attempt));

            slow.awaitTurn(attempt, 2);
            assertFalse(claims.newClaim().mustWait(attempt), "a retry must not restore the claim");
        }
    }
}
