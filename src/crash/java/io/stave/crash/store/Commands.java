package io.stave.crash.store;

import io.stave.Stave;
import io.stave.cli.Main;
import io.stave.crash.support.Namespace;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/**
 * Runs every read-only command, each in its own process, while a writer process writes, rolls, merges and unlinks
 * segments and is closed, killed and reopened. The commands see the store through a read-only mount, so any attempt to
 * write fails. Runs in a {@link Namespace}.
 */
public final class Commands {

    private static final int MIN_RUN_MILLIS = 3_000;
    private static final int MAX_RUN_MILLIS = 15_000;

    /** Messages saying that the command's target is currently unavailable, which is not a failure. */
    private static final List<String> GONE = List.of(
            "a merge has just replaced", "the MANIFEST lists no segment", "is active", "no process has", "has no hint");

    private final Path store;
    private final Path view;
    private final Path scratch;
    private final SplittableRandom random;

    private final Map<String, Integer> done = new TreeMap<>();
    private Settings settings;
    private int gone;
    private int kills;
    private int turn;
    private int closes;

    private Commands(Path scratch, long seed) throws IOException {
        this.scratch = scratch;
        this.store = scratch.resolve("store");
        this.view = Files.createDirectory(scratch.resolve("view"));
        this.random = new SplittableRandom(seed);
        // Background merges are enough. A merge loop would replace each segment before a command could start.
        this.settings = Settings.of(store, Files.createDirectory(scratch.resolve("journals-0")), seed)
                .withoutMerge();
    }

    /** Arguments: duration in seconds, seed, command sampling interval, and a scratch directory. */
    public static void main(String[] arguments) throws Exception {
        try {
            Commands commands = new Commands(Path.of(arguments[3]), Long.parseLong(arguments[1]));
            Stave.open(commands.store, commands.settings.options()).close();
            if (!commands.mount()) {
                System.exit(Namespace.CANNOT_MOUNT);
            }
            commands.run(Integer.parseInt(arguments[0]), Integer.parseInt(arguments[2]));
        } catch (Throwable e) {
            e.printStackTrace(System.out);
            System.exit(1);
        }
    }

    /** Mounts a read-only view of the store; returns false if that is not possible. */
    private boolean mount() throws IOException, InterruptedException {
        for (List<String> command : List.of(
                List.of("mount", "--bind", store.toString(), view.toString()),
                List.of("mount", "-o", "remount,bind,ro", view.toString()))) {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            String output = new String(process.getInputStream().readAllBytes());
            if (process.waitFor() != 0) {
                System.out.println(output);
                return false;
            }
        }
        try {
            Files.createFile(view.resolve("probe"));
        } catch (IOException e) {
            return true;
        }
        throw new AssertionError("the read-only mount is writable");
    }

    private void run(int seconds, int oneIn) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        TreeSet<String> seen = new TreeSet<>();
        List<List<String>> commands = new ArrayList<>();
        for (int i = 0; i < all().size(); i += oneIn) {
            commands.add(all().get(i));
        }
        // Even a short run continues past the deadline until each command has succeeded and a merge has run.
        for (int epoch = 1; System.nanoTime() < deadline || !enough(commands, seen); epoch++) {
            Path journals = Files.createDirectory(scratch.resolve("journals-" + epoch));
            settings = settings.epoch(epoch, journals);
            try (Jvm writer = Jvm.start(Workload.class, List.of(), settings.toArguments())) {
                long end = System.nanoTime()
                        + TimeUnit.MILLISECONDS.toNanos(random.nextInt(MIN_RUN_MILLIS, MAX_RUN_MILLIS));
                do {
                    command(next(commands, System.nanoTime() >= deadline));
                    seen.addAll(segments());
                } while (System.nanoTime() < (enough(commands, seen) ? Math.min(end, deadline) : end));
                end(writer);
            }
            Scratch.deleteAll(journals);
        }
        seen.removeAll(segments());
        System.out.println("Commands against a live writer, " + seconds + " s: " + done + "; " + gone
                + " found their target just removed; " + kills + " kills, " + closes + " closes, " + seen.size()
                + " segments merged away");
    }

    private boolean enough(List<List<String>> commands, Set<String> seen) throws IOException {
        return done.size() == commands.size() && !segments().containsAll(seen);
    }

    /** Returns the next command in turn. After the deadline, prefers those that have not succeeded yet. */
    private List<String> next(List<List<String>> commands, boolean over) {
        List<String> command;
        do {
            command = commands.get(turn++ % commands.size());
        } while (over && done.size() < commands.size() && done.containsKey(String.join(" ", command)));
        return command;
    }

    private void end(Jvm writer) throws IOException, InterruptedException {
        writer.await(Run.READY);
        if (random.nextBoolean()) {
            if (writer.kill() != Jvm.KILLED) {
                throw new AssertionError("the process exited before it was killed:\n" + writer.output());
            }
            kills++;
        } else {
            writer.send("stop");
            writer.await(Run.CLOSED);
            closes++;
        }
        for (String word : List.of(Run.VIOLATION, Run.ERROR, Run.STOPPED)) {
            if (writer.printed(word)) {
                throw new AssertionError("the writer reported errors while read commands ran:\n" + writer.output());
            }
        }
    }

    private static List<List<String>> all() {
        return List.of(
                List.of("verify"),
                List.of("hint", "show", "SEGMENT"),
                List.of("info"),
                List.of("segment", "show", "SEGMENT"),
                List.of("scan"),
                List.of("hint", "dump", "SEGMENT"),
                List.of("export"),
                List.of("segment", "dump", "SEGMENT"),
                List.of("stats"),
                List.of("hint", "verify"),
                List.of("merge", "--dry-run"),
                List.of("hint", "diff", "SEGMENT"),
                List.of("report", "--html", "REPORT"),
                List.of("segment", "verify"),
                List.of("repair", "--dry-run"),
                List.of("watch", "--count=1"),
                List.of("info", "--quick", "--json"),
                List.of("get", "--json", "KEY"));
    }

    private List<String> segments() throws IOException {
        List<String> names = new ArrayList<>();
        try (var files = Files.newDirectoryStream(view, "*.seg")) {
            files.forEach(file -> names.add(String.valueOf(file.getFileName())));
        }
        names.sort(null);
        return names;
    }

    /** Runs a command, which must succeed or report that its target is gone. */
    private void command(List<String> words) throws Exception {
        List<String> arguments = new ArrayList<>(words);
        List<String> segments = segments();
        boolean perhaps = arguments.remove("SEGMENT") || arguments.contains("watch");
        boolean key = arguments.remove("KEY");
        arguments.replaceAll(
                word -> word.equals("REPORT") ? scratch.resolve("report.html").toString() : word);
        arguments.add(view.toString());
        if (words.contains("SEGMENT")) {
            if (segments.isEmpty()) {
                return;
            }
            arguments.add(segments.get(random.nextInt(segments.size())));
        }
        if (key) {
            arguments.add("a key that nobody has put");
        }
        try (Jvm command = Jvm.start(Main.class, List.of(), arguments)) {
            int exit = command.join(Duration.ofMinutes(10));
            String output = command.output();
            boolean succeeded = key ? exit == 1 && output.contains("key not found") : exit == 0;
            boolean absent = perhaps && exit == 1 && GONE.stream().anyMatch(output::contains);
            if (!(succeeded || absent) || output.contains("this is a bug")) {
                throw new AssertionError(arguments + " exited with " + exit + ":\n" + output);
            }
            if (succeeded) {
                done.merge(String.join(" ", words), 1, Integer::sum);
            } else {
                gone++;
            }
        }
    }
}
