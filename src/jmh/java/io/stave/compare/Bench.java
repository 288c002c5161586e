package io.stave.compare;

import io.stave.compare.Coordinator.Selection;
import io.stave.compare.report.Report;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/** Compares Stave with other stores. {@link #USAGE} lists the subcommands. */
public final class Bench {
    private static final String USAGE = """
            ./bench quick                     five minutes: fewer keys, peers and workloads, one round
            ./bench publish                   the published results, with their pages and charts: 30 minutes, 10 GB of disk
            ./bench publish --works=LIST      repeats a part and keeps the other results; also --peers= and --value=
            ./bench run [options]             selected workloads, written to a JSON file
            ./bench restart [options]         open and close with up to 100 million keys: 12 minutes, 12 GB of disk
            ./bench compression DIRECTORY     disk use and gets with zstd; reads "apt-cache dumpavail" from standard input
            ./bench server [TURNS]            the server against Redis, which must be installed: ten minutes
            ./bench cluster [TURNS]           a three-node cluster against etcd; needs etcd and h2load: ten minutes
            ./bench changes [TURNS [DIVISOR]] the change feed against etcd: five minutes; DIVISOR scales it down
            ./bench report [RUN.json [DOCS]]  the pages and charts from saved results, by default the published ones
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
                case "run" -> end(run(Arguments.parse(rest)));
                case "quick" -> end(run(Arguments.quick(rest)));
                case "publish" -> end(publish(rest));
                case "restart" -> RestartBench.run(Arguments.restart(rest));
                case "compression" -> CompressionBench.main(new String[] {rest.get(0)});
                case "server" -> ServerBench.run(rest);
                case "cluster" -> ClusterBench.run(rest);
                case "changes" -> ChangesBench.run(rest);
                case "report" -> report(rest);
                default -> fail(USAGE);
            }
        } catch (IllegalArgumentException | java.util.NoSuchElementException | IndexOutOfBoundsException e) {
            fail(e.getMessage() + System.lineSeparator() + USAGE);
        }
    }

    private static Run run(Arguments arguments) throws Exception {
        Run run = new Coordinator(arguments, Selection.ALL, System.out).run(Run.NOTHING, arguments.output());
        System.out.println("results: " + arguments.output());
        return run;
    }

    private static Run publish(List<String> words) throws Exception {
        Arguments arguments = Arguments.publish(words);
        Path saved = arguments.docs().resolve(Report.DATA);
        boolean partial = words.stream().anyMatch(word -> word.matches("--(works|peers|value)=.*"));
        Run before = partial && Files.exists(saved) ? Run.read(saved) : Run.NOTHING;
        // An interrupted run leaves the published results alone, and its own in the output file.
        System.out.println("results so far: " + arguments.output());
        Run run = new Coordinator(arguments, Published::includes, System.out).run(before, arguments.output());
        report(run, arguments.docs());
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
