package io.stave.server.cluster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.server.cluster.group.ReplicaDigestCheck;
import io.stave.server.cluster.group.ReplicaDigestCheck.Result;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Command;
import io.stave.server.service.MemberState.Data;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import java.nio.ByteBuffer;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests how replica digests identify a diverged replica. */
class ComparisonTest {

    private static final PeerId A = new PeerId("a", 1);
    private static final PeerId B = new PeerId("b", 1);
    private static final PeerId C = new PeerId("c", 1);

    private final ReplicaDigestCheck comparison = new ReplicaDigestCheck();

    private boolean evaluate(Result a, Result b, Result c) {
        return comparison.evaluate(Map.of(A, a, B, b, C, c), 1);
    }

    private static Result at(long index, String digest) {
        return new Result(index, digest);
    }

    @Test
    void replicaWhoseDigestDiffersFromTheMajorityIsFlagged() {
        assertTrue(evaluate(at(7, "x"), at(7, "y"), at(7, "x")));
        assertEquals(Data.EQUAL, comparison.verdict(A).data());
        assertEquals(Data.DIFFERENT, comparison.verdict(B).data());
        assertEquals(0, comparison.equalSince());
    }

    @Test
    void replicaDigestsAtDifferentLogIndexesAreNotCompared() {
        assertTrue(evaluate(at(7, "x"), at(7, "x"), at(7, "x")));
        assertEquals(1, comparison.equalSince());
        assertFalse(evaluate(at(9, "z"), at(7, "x"), at(7, "x")), "two replicas have not responded yet");
        assertTrue(evaluate(at(9, "z"), at(7, "x"), at(9, "z")));
        assertEquals(Data.EQUAL, comparison.verdict(B).data(), "the result for the previous index still applies");
        assertTrue(evaluate(at(9, "z"), at(9, ""), at(9, "z")), "one replica could not compute a digest");
        assertEquals(Data.EQUAL, comparison.verdict(B).data());
    }

    @Test
    void replicaIsFlaggedIfNoMajorityOfDigestsAgrees() {
        assertFalse(evaluate(at(7, "x"), at(7, "y"), at(7, "z")));
        assertEquals(Data.DIFFERENT, comparison.verdict(A).data());
    }

    @Test
    void onlyTheDigestRequestEntryTriggersADigestCheck() {
        byte[] request = TransactionCodec.encode(ReplicaDigestCheck.REQUEST);
        TransactionCodec.stamp(request, 123);
        assertTrue(ReplicaDigestCheck.isRequest(ByteBuffer.wrap(request)));
        request[request.length - 5]++;
        assertFalse(ReplicaDigestCheck.isRequest(ByteBuffer.wrap(request)));
        byte[] other = TransactionCodec.encode(
                ServiceTransaction.of(new Command.Get(NamespacedKey.of(Namespace.DEFAULT, new byte[1]))));
        assertFalse(ReplicaDigestCheck.isRequest(ByteBuffer.wrap(other)));
    }
}
