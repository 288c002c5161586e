package io.stave.compare;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Compares the server with Redis on this machine. Both are measured alternately with {@code redis-benchmark}, and HTTP
 * with {@code wrk}. A ratio is computed for each round, and the table shows the medians.
 */
final class ServerBench {

    private static final int CONNECTIONS = 50;
    private static final int HTTP_CONNECTIONS = 64;
    private static final int VALUE_BYTES = 100;
    private static final int HTTP_VALUE_BYTES = 1024;
    private static final int KEYS = 100_000;
    private static final int PIPELINED = 16;
    private static final int WARM_UP_SECONDS = 30;
    private static final int TURN_SECONDS = 6;
    private static final long LARGE_BYTES = 2L << 30;

    /** The summary line of {@code redis-benchmark}. */
    private static final Pattern RATE = Pattern.compile("([\\d.]+) requests per second");

    private static final Pattern HTTP_RATE = Pattern.compile("Requests/sec:\\s+([\\d.]+)");

    private record RedisWorkload(String command, int clients, int pipelined) {
        String title() {
            return command.toUpperCase(Locale.ROOT) + ", " + clients + (clients == 1 ? " client" : " clients")
                    + (pipelined == 1 ? "" : ", " + pipelined + " at a time");
        }
    }

    private static final RedisWorkload SET = new RedisWorkload("set", CONNECTIONS, 1);

    private final Servers programs = new Servers();
    private final int turns;

    private ServerBench(int turns) throws IOException {
        this.turns = turns;
    }

    /** Runs the benchmark and prints a table. The optional argument is the number of rounds. */
    static void run(List<String> words) throws Exception {
        int turns = words.isEmpty() ? 3 : Integer.parseInt(words.get(0));
        Servers.require("redis-server", "redis-benchmark", "wrk", "curl");
        ServerBench bench = new ServerBench(turns);
        try (Servers programs = bench.programs) {
            System.out.println(
                    "| workload | Stave, k/s | Redis, k/s | Stave / Redis | CPU time per request, Stave / Redis |\n|---|--:|--:|--:|--:|");
            bench.compare("fsync", "sync", "always", List.of(SET, new RedisWorkload("set", CONNECTIONS, PIPELINED)));
            List<RedisWorkload> works = new ArrayList<>();
            for (String command : List.of("set", "get")) {
                for (int clients : new int[] {CONNECTIONS, 1}) {
                    works.add(new RedisWorkload(command, clients, 1));
                }
                works.add(new RedisWorkload(command, CONNECTIONS, PIPELINED));
            }
            bench.compare("no fsync", "os", "no", works);
            bench.http();
        }
    }

    private record Ports(int stave, int http, int redis, Process ours, Process theirs) {}

    private Ports start(String durability, String appendfsync) throws Exception {
        int stave = Servers.freePort();
        int http = Servers.freePort();
        int redis = Servers.freePort();
        Process ours = programs.startStave(
                "serve",
                "--data",
                programs.directory("stave-" + durability),
                "--redis-port",
                "" + stave,
                "--http-port",
                "" + http,
                "--durability",
                durability);
        Process theirs = programs.start(
                "redis-server",
                "--port",
                "" + redis,
                "--bind",
                "127.0.0.1",
                "--dir",
                programs.directory("redis-" + durability),
                "--save",
                "",
                "--appendonly",
                "yes",
                "--appendfsync",
                appendfsync);
        Servers.awaitPort(stave);
        Servers.awaitPort(redis);
        return new Ports(stave, http, redis, ours, theirs);
    }

    private void compare(String name, String durability, String appendfsync, List<RedisWorkload> works)
            throws Exception {
        Ports servers = start(durability, appendfsync);
        double unusedWarmUp = warmUp(servers.stave, SET, WARM_UP_SECONDS);
        for (RedisWorkload work : works) {
            double[] staves = new double[turns];
            double[] redises = new double[turns];
            double[] costs = new double[turns];
            double warm = warmUp(servers.stave, work, TURN_SECONDS);
            for (int turn = 0; turn < turns; turn++) {
                long ours = Servers.processorNanos(List.of(servers.ours));
                staves[turn] = redis(servers.stave, work, warm, TURN_SECONDS);
                ours = Servers.processorNanos(List.of(servers.ours)) - ours;
                long theirs = Servers.processorNanos(List.of(servers.theirs));
                redises[turn] = redis(servers.redis, work, warm, TURN_SECONDS); // as many requests
                costs[turn] = (double) ours / (Servers.processorNanos(List.of(servers.theirs)) - theirs);
            }
            System.out.printf(
                    Locale.ROOT, "%s %.1f |%n", row(work.title() + ", " + name, staves, redises), median(costs));
        }
        programs.stopAll();
    }

    /** Runs a workload for at least that long, while its rate rises, and returns the last rate. */
    private double warmUp(int port, RedisWorkload work, int seconds) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        double rate = 5_000;
        while (System.nanoTime() - deadline < 0) {
            rate = redis(port, work, rate, 2);
        }
        return rate;
    }

    /** Runs for about {@code seconds}, assuming the given rate, and returns the measured rate. */
    private double redis(int port, RedisWorkload work, double rate, int seconds) throws Exception {
        long requests = Math.max(work.clients * (long) work.pipelined, (long) (rate * seconds));
        return rate(
                RATE,
                "redis-benchmark",
                "-p",
                "" + port,
                "-t",
                work.command,
                "-c",
                "" + work.clients,
                "-d",
                "" + VALUE_BYTES,
                "-r",
                "" + KEYS,
                "-P",
                "" + work.pipelined,
                "-n",
                "" + requests);
    }

    /** Measures puts and gets over HTTP, and compares the transfer of a large value with a file copy. */
    private void http() throws Exception {
        Ports servers = start("sync", "always");
        String url = "http://127.0.0.1:" + servers.http + "/kv/";
        Path put = programs.scratch().resolve("put.lua");
        Files.writeString(put, """
                wrk.method = "PUT"
                wrk.body = string.rep("x", %d)
                """.formatted(HTTP_VALUE_BYTES));
        double unusedWarmUp = wrk(WARM_UP_SECONDS, "-s", put.toString(), url + "key") + wrk(TURN_SECONDS, url + "key");
        double[] puts = new double[turns];
        double[] gets = new double[turns];
        for (int turn = 0; turn < turns; turn++) {
            puts[turn] = wrk(TURN_SECONDS, "-s", put.toString(), url + "key");
            gets[turn] = wrk(TURN_SECONDS, url + "key");
        }
        System.out.printf(
                Locale.ROOT,
                "%nValues of 1 KiB over HTTP: %,.0f durable puts and %,.0f gets per second.%n",
                median(puts),
                median(gets));
        large(url + "large");
        programs.stopAll();
    }

    private void large(String url) throws Exception {
        Path file = programs.scratch().resolve("large");
        try (OutputStream out = Files.newOutputStream(file)) {
            byte[] part = new byte[1 << 20];
            for (long written = 0; written < LARGE_BYTES; written += part.length) {
                part[0]++;
                out.write(part);
            }
        }
        Path copy = programs.scratch().resolve("copy");
        double copied = seconds("cp", file.toString(), copy.toString());
        double up = seconds("curl", "-sSf", "-o", "/dev/null", "-T", file.toString(), url);
        double down = seconds("curl", "-sSf", "-o", copy.toString(), url);
        System.out.printf(
                Locale.ROOT,
                "%nA value of 2 GiB over HTTP: up in %.1f s, down in %.1f s; copying the file takes %.1f s.%n",
                up,
                down,
                copied);
        if (Files.mismatch(file, copy) >= 0) {
            throw new IllegalStateException("downloaded value differs from the uploaded one");
        }
    }

    private static double seconds(String... command) throws Exception {
        long began = System.nanoTime();
        String unused = output(command);
        return (System.nanoTime() - began) / 1e9;
    }

    private double wrk(int seconds, String... more) throws Exception {
        List<String> command = new ArrayList<>(List.of("wrk", "-t1", "-c" + HTTP_CONNECTIONS, "-d" + seconds + "s"));
        command.addAll(List.of(more));
        return rate(HTTP_RATE, command.toArray(String[]::new));
    }

    private static double rate(Pattern form, String... command) throws Exception {
        String said = output(command);
        Matcher rate = form.matcher(said);
        double last = 0;
        while (rate.find()) {
            last = Double.parseDouble(rate.group(1));
        }
        if (last == 0 || said.contains("Non-2xx")) {
            throw new IllegalStateException(String.join(" ", command) + " said:\n" + said);
        }
        return last;
    }

    private static String output(String... command) throws Exception {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IllegalStateException(String.join(" ", command) + " failed:\n" + said);
        }
        return said;
    }

    private static String row(String work, double[] ours, double[] theirs) {
        double[] ratios = new double[ours.length];
        for (int i = 0; i < ratios.length; i++) {
            ratios[i] = ours[i] / theirs[i];
        }
        return String.format(
                Locale.ROOT,
                "| %s | %.0f | %.0f | %.2f |",
                work,
                median(ours) / 1_000,
                median(theirs) / 1_000,
                median(ratios));
    }

    static double median(double[] values) {
        double[] sorted = values.clone();
        Arrays.sort(sorted);
        return sorted[sorted.length / 2];
    }
}
