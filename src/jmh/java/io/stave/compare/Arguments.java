package io.stave.compare;

import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Peers;
import io.stave.compare.work.PhasedWorkload;
import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The options of a benchmark run.
 *
 * @param peers the stores to measure
 * @param works the workloads, in the order of {@link Workloads#all()}
 * @param keys the key counts; all workloads run for each
 * @param values the value lengths; all workloads run for each
 * @param rounds the number of repetitions
 * @param seconds the duration of timed workloads
 * @param timeoutSeconds the timeout of each process
 * @param heap the heap size of every process, or empty for each peer's default
 * @param memoryMebibytes the memory limit of the workloads with more data than memory
 * @param directory where stores are created, on the file system to be measured
 * @param docs where the report is written
 * @param output the result file
 * @param jdk the home of the JDK that runs the workloads, or empty for the current one
 * @param jdk22 the home of a JDK 22 or newer, for peers that need it, or empty
 * @param halodb HaloDB's jar, or empty
 * @param wrap a command prefix for each process, for example to limit its memory, or empty
 */
record Arguments(
        List<Peer> peers,
        List<Workload> works,
        List<Long> keys,
        List<Integer> values,
        int rounds,
        double seconds,
        long timeoutSeconds,
        String heap,
        long memoryMebibytes,
        Path directory,
        Path docs,
        Path output,
        String jdk,
        String jdk22,
        String halodb,
        String wrap) {

    private static final Map<String, String> DEFAULTS = new LinkedHashMap<>();

    static {
        DEFAULTS.put("peers", "all");
        DEFAULTS.put("works", "all");
        DEFAULTS.put("keys", "2000000");
        DEFAULTS.put("value", "1000,100");
        DEFAULTS.put("rounds", "3");
        DEFAULTS.put("seconds", "5");
        DEFAULTS.put("timeout", "1800");
        DEFAULTS.put("heap", "");
        DEFAULTS.put("memory", "2048");
        DEFAULTS.put("dir", "target/bench");
        DEFAULTS.put("docs", "docs");
        DEFAULTS.put("out", "");
        DEFAULTS.put("jdk", "");
        DEFAULTS.put("jdk22", orEmpty(System.getenv("STAVE_BENCH_JDK22")));
        DEFAULTS.put("halodb", orEmpty(System.getenv("STAVE_BENCH_HALODB")));
        DEFAULTS.put("wrap", "");
    }

    /** The overrides for a quick run, which gives a rough comparison in five minutes. */
    private static final Map<String, String> QUICK = Map.of(
            "peers", "stave,rocksdb-tuned,lmdb,halodb,chronicle-map,limit",
            "works", "durable-16,load,reopen,get-1,miss-1,overwrite",
            "keys", "200000",
            "value", "1000,100",
            "rounds", "1",
            "seconds", "1",
            "timeout", "60");

    Arguments {
        boolean limited =
                works.stream().anyMatch(work -> work instanceof PhasedWorkload phased && phased.beyondMemory());
        long dataMebibytes = (Collections.min(keys) * Collections.min(values)) >> 20;
        if (limited && (memoryMebibytes <= 0 || memoryMebibytes >= dataMebibytes)) {
            throw new IllegalArgumentException("--memory must be positive and less than the " + dataMebibytes
                    + " MiB of data, got " + memoryMebibytes);
        }
    }

    static Arguments parse(List<String> words) {
        return parse(Map.of(), words);
    }

    static Arguments quick(List<String> words) {
        return parse(QUICK, words);
    }

    static Arguments restart(List<String> words) {
        return parse(Map.of("peers", "stave,rocksdb,lmdb", "keys", "1k,10M,100M"), words);
    }

    static Arguments applications(List<String> words) {
        checkOptions(words, "keys", "rounds", "seconds", "timeout", "heap", "dir", "jdk", "wrap");
        return parse(Map.of("keys", "1M", "seconds", "2"), words);
    }

    static Arguments backup(List<String> words) {
        checkOptions(words, "keys", "rounds", "timeout", "heap", "dir", "jdk", "wrap");
        return parse(Map.of("peers", "stave,rocksdb-tuned"), words);
    }

    static Arguments hotSet(List<String> words) {
        checkOptions(words, "peers", "keys", "value", "memory", "rounds", "seconds", "timeout", "heap", "dir", "jdk");
        return parse(Map.of("peers", "stave,rocksdb-tuned", "keys", "10M", "value", "1000", "seconds", "8"), words);
    }

    private static void checkOptions(List<String> words, String... names) {
        for (String word : words) {
            if (!word.matches("--(" + String.join("|", names) + ")=.*")) {
                throw new IllegalArgumentException(
                        "unknown option: " + word + "; the options are --" + String.join("=, --", names) + "=");
            }
        }
    }

    private static Arguments parse(Map<String, String> overrides, List<String> words) {
        Map<String, String> options = new LinkedHashMap<>(DEFAULTS);
        options.putAll(overrides);
        for (String word : words) {
            int equals = word.indexOf('=');
            String name = equals < 0 || !word.startsWith("--") ? "" : word.substring(2, equals);
            if (!options.containsKey(name)) {
                throw new IllegalArgumentException("unknown option: " + word + "; the options are --"
                        + String.join("=, --", options.keySet()) + "=");
            }
            options.put(name, word.substring(equals + 1));
        }
        Path directory = Path.of(options.get("dir")).toAbsolutePath();
        String output = options.get("out");
        return new Arguments(
                peers(options.get("peers")),
                works(options.get("works")),
                list(options.get("keys")).stream().map(Arguments::number).toList(),
                list(options.get("value")).stream().map(Integer::valueOf).toList(),
                Integer.parseInt(options.get("rounds")),
                Double.parseDouble(options.get("seconds")),
                Long.parseLong(options.get("timeout")),
                options.get("heap"),
                Long.parseLong(options.get("memory")),
                directory,
                Path.of(options.get("docs")),
                output.isEmpty()
                        ? directory.resolve("run-" + System.currentTimeMillis() / 1000 + ".json")
                        : Path.of(output),
                options.get("jdk"),
                options.get("jdk22"),
                options.get("halodb"),
                options.get("wrap"));
    }

    /** Parses a number with an optional suffix k or M. */
    private static long number(String text) {
        String digits = text.replace("_", "");
        if (digits.endsWith("M")) {
            return Long.parseLong(digits.substring(0, digits.length() - 1)) * 1_000_000;
        }
        return digits.endsWith("k")
                ? Long.parseLong(digits.substring(0, digits.length() - 1)) * 1_000
                : Long.parseLong(digits);
    }

    private static List<Peer> peers(String names) {
        return names.equals("all")
                ? Peers.all()
                : list(names).stream().map(Peers::named).toList();
    }

    /** Returns the workloads in execution order, regardless of the order in which they are named. */
    private static List<Workload> works(String names) {
        if (names.equals("all")) {
            return Workloads.all();
        }
        List<Workload> named = list(names).stream().map(Workloads::named).toList();
        List<Workload> works = new ArrayList<>(Workloads.all());
        works.add(Workloads.LONG_RUN);
        works.addAll(PhasedWorkload.ALL);
        works.removeIf(work -> named.stream().noneMatch(one -> one.name().equals(work.name())));
        return works;
    }

    private static List<String> list(String text) {
        return Arrays.asList(text.split(","));
    }

    private static String orEmpty(String text) {
        return text == null ? "" : text;
    }

    /** {@return the arguments to record in the result file} */
    Map<String, String> facts() {
        Map<String, String> facts = new LinkedHashMap<>();
        facts.put("rounds", Integer.toString(rounds));
        facts.put("seconds per timed workload", Double.toString(seconds));
        facts.put("heap", heap.isEmpty() ? "512 MiB; 4 GiB for stores that cache on the heap" : heap);
        facts.put("JDK of the workloads", fileName(jdk));
        facts.put("JDK of stores that need 22", fileName(jdk22));
        facts.put("HaloDB", fileName(halodb));
        facts.put("command prefix", wrap);
        facts.values().removeIf(String::isEmpty);
        return facts;
    }

    private static String fileName(String path) {
        return Path.of(path).getFileName().toString();
    }
}
