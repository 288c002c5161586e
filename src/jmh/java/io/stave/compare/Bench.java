package io.stave.compare;

import io.stave.compare.report.Report;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/**
 * Compares Stave with other stores.
 *
 * <pre>
 *   bench run [--peers=... --works=... --keys=... --value=... --rounds=... --seconds=... --dir=... --out=...]
 *   bench quick [same options]
 *   bench restart [--peers=... --keys=... --rounds=... --dir=...]
 *   bench report RUN.json [output directory]
 *   bench server [rounds]      the server against Redis
 *   bench cluster [rounds]     a cluster against etcd
 *   bench changes [rounds [divisor]]   the change feed against etcd's
 *   bench all [same options]   run, then write the report
 * </pre>
 */
public final class Bench {
    private static final String USAGE = """
            ./bench quick                     five minutes: fewer keys, peers and workloads, one round
            ./bench all                       everything, then docs/PERFORMANCE.md: many hours
            ./bench run [options]             selected workloads, written to a JSON file
            ./bench restart [options]         open and close with up to 100 million keys: 12 minutes, 12 GB of disk
            ./bench compression DIRECTORY     disk use and gets with zstd; reads "apt-cache dumpavail" from standard input
            ./bench server [TURNS]            the server against Redis, which must be installed: ten minutes
            ./bench cluster [TURNS]           a three-node cluster against etcd, which must be installed: ten minutes
            ./bench changes [TURNS [DIVISOR]] the change feed against etcd: five minutes; DIVISOR scales it down
            ./bench report RUN.json           docs/PERFORMANCE.md and its charts from that file
            options (lists are comma-separated): --peers= --works= --keys= --value= --rounds= --seconds=
              --timeout=SECONDS --heap=1g --dir=WHERE --out=FILE --jdk=HOME --jdk22=HOME --halodb=JAR
              --onto=RUN.json: extends that run with additional rounds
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
                case "all" -> all(rest);
                case "restart" -> RestartBench.run(Arguments.restart(rest));
                case "compression" -> CompressionBench.main(new String[] {rest.get(0)});
                case "server" -> ServerBench.run(rest);
                case "cluster" -> ClusterBench.run(rest);
                case "changes" -> ChangesBench.run(rest);
                case "report" -> report(Path.of(rest.get(0)), Path.of(rest.size() > 1 ? rest.get(1) : "docs"));
                default -> fail(USAGE);
            }
        } catch (IllegalArgumentException | java.util.NoSuchElementException | IndexOutOfBoundsException e) {
            fail(e.getMessage() + System.lineSeparator() + USAGE);
        }
    }

    private static Run run(Arguments arguments) throws Exception {
        Run run = new Coordinator(arguments, System.out).run(arguments.before());
        System.out.println("results: " + arguments.output());
        return run;
    }

    private static void all(List<String> words) throws Exception {
        Arguments arguments = Arguments.parse(words);
        run(arguments);
        Run run = run(Arguments.scale(words, arguments.output()));
        report(arguments.output(), Path.of("docs"));
        end(run);
    }

    /** Exits with an error if any measurement failed. */
    private static void end(Run run) {
        boolean failed = run.measurements().stream()
                .anyMatch(one -> one.status() != Status.OK && one.status() != Status.SKIPPED);
        System.exit(failed ? 1 : 0);
    }

    private static void report(Path json, Path docs) throws Exception {
        new Report(Run.read(json)).write(docs);
        System.out.println("written: " + docs.resolve(Report.PAGE));
    }

    private static void fail(String message) {
        System.err.println(message);
        System.exit(2);
    }
}
