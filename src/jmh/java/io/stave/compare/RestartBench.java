package io.stave.compare;

import com.sun.management.OperatingSystemMXBean;
import io.stave.compare.peer.Peer;
import io.stave.compare.result.Spread;
import io.stave.compare.work.Directories;
import io.stave.compare.work.Disk;
import io.stave.compare.work.RestartSteps;
import io.stave.compare.work.Vmtouch;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code ./bench restart}: how soon a store of each size serves again after a close or a kill. Every step runs in a
 * fresh JVM ({@link RestartSteps}). Prints a Markdown table of medians for each size. Needs {@code vmtouch}.
 */
final class RestartBench {

    private static final List<Row> ROWS = List.of(
            new Row("cleanGet", "first get after a clean close"),
            new Row("cleanPut", "first durable put after a clean close"),
            new Row("cleanEarlyGets", "gets per second in the first 2 s"),
            new Row("cleanLateGets", "gets per second from 3 to 5 s"),
            new Row("killedGet", "first get after SIGKILL during overwrites"),
            new Row("killedPut", "first durable put after SIGKILL"),
            new Row("killedEarlyGets", "gets per second in the next 2 s"),
            new Row("killedLateGets", "gets per second from 3 to 5 s"),
            new Row("coldGet", "first get, cold page cache"),
            new Row("coldEarlyGets", "gets per second in the next 2 s"),
            new Row("coldLateGets", "gets per second from 3 to 5 s"),
            new Row("fullSpeed", "index loaded, without traffic"),
            new Row("steadyGets", "gets per second then"),
            new Row("load", "load in batches"),
            new Row("closeAfterLoad", "close after the load"),
            new Row("closeAfterRead", "close after reads"));

    private record Row(String result, String title) {}

    private final Peer peer;
    private final long keys;
    private final Path directory;
    private final Map<String, List<Double>> results = new LinkedHashMap<>();

    private RestartBench(Peer peer, long keys, Path directory) {
        this.peer = peer;
        this.keys = keys;
        this.directory = directory;
    }

    static void run(Arguments arguments) throws Exception {
        for (long keys : arguments.keys()) {
            List<RestartBench> columns = new ArrayList<>();
            for (Peer peer : arguments.peers()) {
                RestartBench bench =
                        new RestartBench(peer, keys, arguments.directory().resolve("restart-" + peer.name()));
                bench.measure(arguments.rounds());
                columns.add(bench);
            }
            print(keys, columns);
        }
    }

    private void measure(int rounds) throws Exception {
        Directories.deleteQuietly(directory);
        Files.createDirectories(directory);
        try {
            runChild("load");
            runChild("settle");
            Directories.sync(directory);
            for (String[] steps : new String[][] {{"clean", "read", "idle"}, {"cold"}, {"overwrite", "killed"}}) {
                for (int round = 0; round < rounds; round++) {
                    for (String step : steps) {
                        step(step);
                    }
                }
            }
        } finally {
            Directories.deleteQuietly(directory);
        }
    }

    private void step(String step) throws Exception {
        if (step.equals("cold")) {
            Vmtouch.evict(directory);
            runChild(step);
        } else if (fitsInMemory()) {
            try (Vmtouch locked = Vmtouch.lock(directory)) {
                runChild(step);
            }
        } else {
            System.err.println(peer.title() + ", " + step + ": the files are too large to lock in the page cache");
            runChild(step);
        }
    }

    /** Whether locking the files leaves a quarter of the memory to the store's process. */
    private boolean fitsInMemory() throws IOException, InterruptedException {
        OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
        return Disk.bytes(directory) <= system.getTotalMemorySize() / 4 * 3;
    }

    private void runChild(String step) throws Exception {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.add("-Xmx" + peer.heap());
        command.add("--enable-native-access=ALL-UNNAMED");
        command.addAll(peer.jvmFlags());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), RestartSteps.class.getName()));
        command.addAll(List.of(step, peer.name(), Long.toString(keys), directory.toString()));
        Process child = new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try (BufferedReader lines = child.inputReader()) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                if (line.equals(RestartSteps.KILL_ME)) {
                    return;
                }
                System.err.println(peer.title() + ": " + line);
                String[] result = line.split("=", 2);
                results.computeIfAbsent(result[0], name -> new ArrayList<>()).add(Double.valueOf(result[1]));
            }
            if (child.waitFor() != 0) {
                throw new IOException(peer.name() + " failed in step " + step + " with " + keys + " keys");
            }
        } finally {
            child.destroyForcibly().waitFor();
        }
    }

    private static void print(long keys, List<RestartBench> columns) {
        System.out.printf(Locale.ROOT, "%n| %,d keys |", keys);
        columns.forEach(column -> System.out.print(" " + column.peer.title() + " |"));
        System.out.printf("%n|---|%s%n", "--:|".repeat(columns.size()));
        for (Row row : ROWS) {
            System.out.print("| " + row.title + " |");
            columns.forEach(column -> System.out.print(" " + column.cell(row) + " |"));
            System.out.println();
        }
    }

    private String cell(Row row) {
        Spread spread = Spread.of(results.get(row.result));
        boolean rate = row.result.endsWith("Gets");
        String number = rate ? "%,.0f" : "%.2f";
        double unit = rate ? 1000 : 1;
        String range = spread.count() > 1 ? " (" + number + " to " + number + ")" : "";
        return String.format(
                Locale.ROOT,
                number + (rate ? " k" : " s") + range,
                spread.median() / unit,
                spread.min() / unit,
                spread.max() / unit);
    }
}
