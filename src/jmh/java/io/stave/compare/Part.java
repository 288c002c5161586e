package io.stave.compare;

import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** A part of the published results, with its own data size and stores. Each can be run alone. */
enum Part {
    IN_MEMORY(Published.OPTIONS),
    LONG_RUN(Map.of(
            "works", "long-run",
            "peers", "stave,rocksdb-tuned,rocksdb-blob",
            "value", "1000",
            "rounds", "1",
            "seconds", "6")),
    SCANS(Map.of("works", "scans", "peers", "stave,rocksdb-tuned,lmdb", "keys", "1M", "value", "50", "seconds", "3")),
    LARGE_SCANS(Map.of(
            "works",
            "large-scans",
            "peers",
            "stave,rocksdb-tuned,lmdb",
            "keys",
            "100M",
            "value",
            "20",
            "seconds",
            "3")),
    BEYOND_MEMORY(Map.of(
            "works", "cold-reads,cold-durable",
            "peers", "stave,rocksdb-tuned,rocksdb-blob,lmdb,limit",
            "keys", "10M",
            "value", "1000",
            "seconds", "4",
            "heap", "256m"));

    private final Map<String, String> defaults;

    Part(Map<String, String> defaults) {
        this.defaults = defaults;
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
        Arguments arguments = Arguments.parse(defaults, options);
        List<Workload> own = this == IN_MEMORY
                ? Workloads.all()
                : Arguments.parse(defaults, List.of()).works();
        if (!own.containsAll(arguments.works())) {
            throw new IllegalArgumentException("--works names a workload that is not in the part " + this);
        }
        return arguments;
    }

    Coordinator.Selection selection() {
        return this == IN_MEMORY ? Published::includes : Coordinator.Selection.ALL;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
