package io.stave.compare.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the metadata of the benchmarked stores, which the report prints and uses to decide which are comparable. */
class PeersTest {
    @Test
    void peerNamesAndTitlesAreUnique() {
        Set<String> names = new HashSet<>();
        Set<String> titles = new HashSet<>();
        for (Peer peer : Peers.all()) {
            assertEquals(peer, Peers.named(peer.name()));
            names.add(peer.name());
            titles.add(peer.title());
        }
        assertEquals(Peers.all().size(), names.size());
        assertEquals(Peers.all().size(), titles.size());
    }

    @Test
    void everyPeerSupportsUnsyncedModeAndListsSettings() {
        for (Peer peer : Peers.all()) {
            assertNotEquals(DurabilityGuarantee.FORCED, peer.promise(Mode.UNFORCED), peer.name());
            assertFalse(peer.settings().isEmpty(), peer.name());
        }
    }

    @Test
    void peersWithoutFsyncDeclareIt() {
        for (Peer peer : Peers.all()) {
            boolean never = Set.of("chronicle-map", "lmdb-writemap").contains(peer.name());
            if (never) {
                assertNull(peer.promise(Mode.FORCED), peer.name());
            } else {
                assertEquals(DurabilityGuarantee.FORCED, peer.promise(Mode.FORCED), peer.name());
            }
        }
    }
}
