package io.stave.compare;

import io.stave.compare.peer.WriteMethod;
import io.stave.compare.result.Measurement;
import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** A part of the published results, with its own data size and stores. Each can be run alone. */
enum Part {
    IN_MEMORY("--works=durable-1,durable-64,load,get-1,ycsb-a,overwrite --peers=stave,rocksdb-tuned,chronicle-map,lmdb"
            + " --keys=1M --value=1000 --seconds=8 --timeout=300"),
    BEYOND_MEMORY("--works=cold-reads,cold-durable --peers=stave,rocksdb-tuned,rocksdb-blob,lmdb,limit"
            + " --keys=10M --value=1000 --memory=2048 --seconds=8"),
    SCANS("--works=scans --peers=stave,rocksdb-tuned,lmdb --keys=1M --value=50 --seconds=8 --timeout=300"),
    LONG_RUN("--works=long-run --peers=stave,rocksdb-tuned,rocksdb-blob --keys=1M --value=1000 --rounds=1 --seconds=3"),
    STEADY("--works=cold-steady --peers=stave,rocksdb-tuned,rocksdb-blob --keys=10M --value=1000 --memory=2048"
            + " --rounds=2 --seconds=8"),
    LARGE_SCANS("--works=large-scans --peers=stave,rocksdb-tuned,lmdb --keys=100M --value=20 --seconds=8");

    /** The parts that run if none is named. */
    static final List<Part> DEFAULT = List.of(IN_MEMORY, BEYOND_MEMORY, SCANS, LONG_RUN);

    private final List<String> defaults;

    Part(String defaults) {
        this.defaults = List.of(defaults.split(" "));
    }

    /** Returns the options of each part that is named: those before the first part, and those that follow its name. */
    static Map<Part, List<String>> split(List<String> words) {
        Map<Part, List<String>> parts = new EnumMap<>(Part.class);
        List<String> common = new ArrayList<>();
        List<String> current = common;
        for (String word : words) {
            if (word.startsWith("-")) {
                current.add(word);
            } else {
                current = parts.computeIfAbsent(named(word), part -> new ArrayList<>(common));
            }
        }
        return parts;
    }

    private static Part named(String word) {
        return Arrays.stream(values())
                .filter(part -> part.toString().equals(word))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("unknown part: " + word));
    }

    Arguments arguments(List<String> options) {
        Arguments arguments = Arguments.parse(
                Stream.concat(defaults.stream(), options.stream()).toList());
        if (!works().containsAll(arguments.works())) {
            throw new IllegalArgumentException("--works names a workload that is not in the part " + this);
        }
        return arguments;
    }

    private List<Workload> works() {
        return this == IN_MEMORY ? Workloads.all() : Arguments.parse(defaults).works();
    }

    boolean owns(Measurement one) {
        return works().stream().anyMatch(work -> work.name().equals(one.work()));
    }

    /** To save time, parts use only single puts, and leave out LMDB's slow unsynced writes. */
    static boolean includes(String work, String peer, WriteMethod way) {
        return way == WriteMethod.PUT && (!peer.equals("lmdb") || work.startsWith("get") || work.startsWith("durable"));
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
