package io.stave.server.service;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.service.MemberState.Data;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ShardInfoTest {

    private static MemberState member(String node, boolean reachable) {
        return new MemberState(
                node,
                reachable,
                false,
                1,
                1,
                0,
                0,
                0,
                1,
                1,
                false,
                Data.EQUAL,
                0,
                "",
                "",
                "",
                "",
                1,
                0,
                0,
                0,
                "",
                !node.startsWith("far"),
                "",
                MemberState.Participation.ACTIVE);
    }

    @Test
    void shardIsUnderReplicatedWithoutThreeWorkingVoters() {
        List<MemberState> members = Stream.of("a", "b", "c", "d")
                .map(node -> member(node, !node.equals("d")))
                .toList();
        List<ShardInfo> shards = List.of(
                new ShardInfo(2, new Slots(0, 9), true, List.of("a", "b", "c"), 3),
                new ShardInfo(3, new Slots(9, 20), true, List.of("a", "b", "d"), 3),
                new ShardInfo(4, new Slots(20, Slots.COUNT), true, List.of("a", "b", "c"), 2));
        assertEquals("2 of 3 shards are under-replicated: 3, 4", ShardInfo.describeUnderReplicated(members, shards));
        assertEquals(List.of(), ShardInfo.underReplicated(members.subList(0, 2), shards), "there are only two nodes");
    }

    private static int spare(List<ShardInfo> shards, String... down) {
        List<MemberState> members = Stream.of("a", "b", "c", "d", "e")
                .map(node -> member(node, !List.of(down).contains(node)))
                .toList();
        return ShardInfo.spare(members, shards);
    }

    @Test
    void failureToleranceIsTheMinimumOverAllShards() {
        List<ShardInfo> all = List.of(new ShardInfo(1, Slots.ALL, true, List.of("a", "b", "c", "d", "e"), 5));
        List<ShardInfo> two = List.of(
                new ShardInfo(2, new Slots(0, 9), true, List.of("a", "b", "c"), 3),
                new ShardInfo(3, new Slots(9, Slots.COUNT), true, List.of("c", "d", "e"), 3));
        assertEquals(2, spare(all));
        assertEquals(1, spare(two));
        assertEquals(0, spare(two, "a"));
        assertEquals(0, spare(two, "a", "e"));
        assertEquals(-1, spare(two, "a", "b"));
    }
}
