package io.stave.compare;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.WriteMethod;
import io.stave.compare.work.Workloads;
import java.util.Map;
import java.util.Set;

/** What {@link Part#IN_MEMORY} measures: as much as fits into 30 minutes on two CPUs. */
final class Published {
    private static final int MAIN_VALUE_BYTES = 1_000;

    static final Map<String, String> OPTIONS = Map.of(
            "peers", "stave,rocksdb-tuned,chronicle-map,lmdb,limit",
            "works", "load-recycled,durable-1,durable-64,load,get-1,ycsb-b,ycsb-a,overwrite",
            "value", MAIN_VALUE_BYTES + ",100",
            "seconds", "2",
            "timeout", "300");

    private static final Set<String> WITH_SMALL_VALUES = Set.of(Workloads.LOAD, "get-1");

    private Published() {}

    static boolean includes(String work, String peer, WriteMethod way, int valueBytes) {
        if (peer.equals(LimitPeer.NAME)) {
            return work.equals(Workloads.LOAD_RECYCLED) && valueBytes == MAIN_VALUE_BYTES;
        }
        if (peer.equals("lmdb")) {
            // The other workloads need a load, which takes LMDB too long.
            return work.startsWith("durable") && valueBytes == MAIN_VALUE_BYTES;
        }
        return way == WriteMethod.PUT && (valueBytes == MAIN_VALUE_BYTES || WITH_SMALL_VALUES.contains(work));
    }
}
