package io.stave.compare;

import io.stave.compare.Coordinator.Selection;
import io.stave.compare.report.Report;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/** Compares Stave with other stores. {@link #USAGE} lists the subcommands. */
public final class Bench {
    private static final String USAGE = """
            ./bench quick                     five minutes: fewer keys, peers and workloads, one round
            ./bench publish                   the first four parts, with their pages and charts: 85 minutes; needs root
            ./bench publish PART...           those parts; keeps all other results
            ./bench run [PART...] [options]   parts or selected workloads, written only to a JSON file
            ./bench restart [options]         open and close with up to 100 million keys: 15 minutes, 16 GB of disk
            ./bench compression DIRECTORY     disk use and gets with zstd; reads "apt-cache dumpavail" from standard input
            ./bench server [TURNS]            the server against Redis, which must be installed: ten minutes
            ./bench cluster [TURNS]           a three-node cluster against etcd; needs etcd and h2load: ten minutes
            ./bench changes [TURNS [DIVISOR]] the change feed against etcd: five minutes; DIVISOR scales it down
            ./bench queue [TURNS]             eight workers on one job queue against one worker: two minutes
            ./bench collections [options]     the queue against Tape, and the map against MapDB and MVStore: 10 minutes
            ./bench applications [options]    counters, a job queue and indexed orders against SQLite: 8 minutes;
                                              3 minutes with --rounds=1; --keys= is the number of orders and counters
            ./bench first-minute [options]    pages of orders after a restart against SQLite, with a chart: 7 minutes
            ./bench replica [options]         log truncation, checkpoints and a drop against RocksDB: 5 minutes
            ./bench young-data [options]      a cache and a truncated log against RocksDB: 7 minutes; needs an idle disk
            ./bench cold [options]            scans and gets with a cold page cache against RocksDB: 3 minutes; needs Linux
            ./bench backup [options]          backups and restores against RocksDB: 15 minutes, 10 GB of disk; needs vmtouch
            ./bench hot-set [options]         skewed gets beyond memory, with and without a cache, against RocksDB:
                                              30 minutes, 30 GB of disk; needs root
            ./bench hit-ratio                 the cache's hit ratio against Caffeine's: one minute
            ./bench accelerators              each accelerator of the engine off and on: two minutes; needs Linux
            ./bench kafka [RECORDS [NAME]]    the stores of Kafka Streams against its RocksDB: 6 minutes
            ./bench kafka recovery            their restart after a kill under exactly-once: 3 minutes
            ./bench report [RUN.json [DOCS]]  the pages and charts from saved results, by default the published ones
            parts (options after a part's name apply only to it):
              in-memory      loads, gets, overwrites and durable puts with a million keys: 32 minutes, 5 GB of disk
              beyond-memory  reads and durable overwrites on 10 GB in a cgroup of --memory=2048 MiB:
                             40 minutes, 65 GB of disk; needs root
              scans          short scans and snapshots with a million keys: 6 minutes
              long-run       overwrites at 100%, 80% and 50% of each store's maximum rate, with latency and disk use,
                             in 40 intervals of --seconds=3: 8 minutes, 5 GB of disk
              steady         the latency of gets during overwrites, on the data of beyond-memory:
                             20 minutes, 50 GB of disk; needs root
              large-scans    gets, scans and snapshots with 100 million keys: 20 minutes, 20 GB of disk, 16 GB of memory
            options (lists are comma-separated): --peers= --works= --keys= --value= --rounds= --seconds=
              --timeout=SECONDS --heap=1g --dir=WHERE --out=FILE --jdk=HOME --jdk22=HOME --halodb=JAR
              --docs=WHERE publish writes to
              --wrap='COMMAND that prefixes every process, for example to limit its memory'""";

    private Bench() {}

    /** Runs a subcommand. Exits with 1 if a measurement failed, and with 2 on a usage error. */
    public static void main(String[] args) throws Exception {
        List<String> words = Arrays.asList(args);
        String verb = words.isEmpty() ? "" : words.get(0);
        List<String> rest = words.isEmpty() ? words : words.subList(1, words.size());
        try {
            switch (verb) {
                case "run" ->
                    end(Part.split(rest).isEmpty() ? run(Arguments.parse(rest)) : run(parse(Part.split(rest)), false));
                case "quick" -> end(run(Arguments.quick(rest)));
                case "publish" -> end(publish(rest));
                case "restart" -> RestartBench.run(Arguments.restart(rest));
                case "compression" -> CompressionBench.main(new String[] {rest.get(0)});
                case "server" -> ServerBench.run(rest);
                case "cluster" -> ClusterBench.run(rest);
                case "changes" -> ChangesBench.run(rest);
                case "collections" -> CollectionsBench.run(Arguments.applications(rest));
                case "queue" -> QueueBench.run(rest);
                case "applications" -> ApplicationBench.run(Arguments.applications(rest));
                case "first-minute" -> ApplicationBench.runFirstMinute(Arguments.applications(rest));
                case "replica" -> ApplicationBench.runReplica(Arguments.applications(rest));
                case "cold" -> ApplicationBench.runCold(Arguments.applications(rest));
                case "young-data" -> ApplicationBench.runYoungData(Arguments.applications(rest));
                case "backup" -> BackupBench.run(Arguments.backup(rest));
                case "hot-set" -> HotSetBench.run(Arguments.hotSet(rest));
                case "hit-ratio" -> HitRatioBench.main(new String[0]);
                case "accelerators" -> AcceleratorBench.main(new String[0]);
                case "report" -> report(rest);
                default -> fail(USAGE);
            }
        } catch (IllegalArgumentException | java.util.NoSuchElementException | IndexOutOfBoundsException e) {
            fail(e.getMessage() + System.lineSeparator() + USAGE);
        }
    }

    private static Run run(Arguments arguments) throws Exception {
        Run run = new Coordinator(arguments, Selection.ALL, System.out).run(soFar -> soFar.write(arguments.output()));
        System.out.println("results: " + arguments.output());
        return run;
    }

    private static Run publish(List<String> words) throws Exception {
        Map<Part, List<String>> options = Part.split(words);
        if (options.isEmpty()) {
            Part.DEFAULT.forEach(part -> options.put(part, words));
        }
        return run(parse(options), true);
    }

    /** Checks the options of all parts before the first one runs. */
    private static Map<Part, Arguments> parse(Map<Part, List<String>> options) {
        Map<Part, Arguments> parts = new EnumMap<>(Part.class);
        options.forEach((part, words) -> parts.put(part, part.arguments(words)));
        if (parts.values().stream().map(Arguments::docs).distinct().count() > 1) {
            throw new IllegalArgumentException("--docs must come before the first part");
        }
        return parts;
    }

    /** Publishes each part as soon as it ends, so an interrupted run keeps the finished ones. */
    private static Run run(Map<Part, Arguments> parts, boolean publish) throws Exception {
        Arguments first = parts.values().iterator().next();
        Path saved = first.docs().resolve(Report.DATA);
        System.out.println("results so far: " + first.output());
        Run run = publish && Files.exists(saved) ? Run.read(saved) : Run.NOTHING;
        for (Part part : parts.keySet()) {
            long start = System.nanoTime();
            Run before = run;
            UnaryOperator<Run> combine = results -> before.with(part.toString(), part::owns, results);
            run = combine.apply(new Coordinator(parts.get(part), Part::includes, System.out)
                    .run(soFar -> combine.apply(soFar).write(first.output())));
            System.out.println(part + " took " + (System.nanoTime() - start) / 1_000_000_000 + " s");
            if (publish) {
                report(run, first.docs());
            }
        }
        return run;
    }

    /** Exits with an error if any measurement failed. */
    private static void end(Run run) {
        boolean failed = run.measurements().stream()
                .anyMatch(one -> one.status() != Status.OK && one.status() != Status.SKIPPED);
        System.exit(failed ? 1 : 0);
    }

    private static void report(List<String> words) throws Exception {
        Path docs = Path.of(words.size() > 1 ? words.get(1) : "docs");
        report(Run.read(words.isEmpty() ? docs.resolve(Report.DATA) : Path.of(words.get(0))), docs);
    }

    private static void report(Run run, Path docs) throws Exception {
        new Report(run).write(docs);
        System.out.println("written: " + docs.resolve(Report.PAGE));
    }

    private static void fail(String message) {
        System.err.println(message);
        System.exit(2);
    }
}
