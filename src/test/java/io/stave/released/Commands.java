package io.stave.released;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Lists commands and their flags, and compares them with a released listing. Each line of a listing is a command, a
 * colon, and the flags; one that takes a value ends in {@code =}.
 */
public final class Commands {

    /** A function of the completion script, which describes all commands in one run. */
    private static final Pattern FUNCTION = Pattern.compile(
            "(?ms)^function _picocli_(stave\\S*)\\(\\) \\{.*?flag_opts=\"(.*?)\"\\s+local arg_opts=\"(.*?)\"");

    private static final Pattern QUOTED = Pattern.compile("'([^']+)'");

    /** A flag in the left column of a command's help. */
    private static final Pattern HELP_FLAG =
            Pattern.compile("(?<=\\n {2})-\\w(?=,)|(?<=\\n {6}|\\n {2}-\\w, )--[\\w-]+=?");

    private final Map<String, Set<String>> flags = new TreeMap<>();

    private Commands() {}

    /**
     * Prints the current listing, or what was removed and exits with 1.
     *
     * @param arguments the released listing, and {@code cli} or {@code server}
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        Commands commands = arguments[1].equals("server") ? ofServer() : of(run("io.stave.cli.Main", "completion"));
        List<String> removed = commands.removed(Files.readAllLines(Path.of(arguments[0])));
        if (!removed.isEmpty()) {
            removed.forEach(flag -> System.err.println(flag + " was removed"));
            System.exit(1);
        }
        commands.flags.forEach((command, flags) -> System.out.println(command + ": " + String.join(" ", flags)));
    }

    /** Lists the commands in the output of {@code stave completion}. */
    static Commands of(String completionScript) {
        Commands commands = new Commands();
        for (MatchResult function : FUNCTION.matcher(completionScript).results().toList()) {
            Set<String> flags = new TreeSet<>();
            QUOTED.matcher(function.group(2)).results().forEach(flag -> flags.add(flag.group(1)));
            QUOTED.matcher(function.group(3)).results().forEach(flag -> flags.add(flag.group(1) + "="));
            commands.flags.put(function.group(1).replace('_', ' '), flags);
        }
        return commands;
    }

    /** Lists all commands of the server's jar. Its entry point exits, so it runs in child JVMs. */
    public static Commands ofServer() throws IOException, InterruptedException {
        String main = "io.stave.server.Main";
        Commands commands = of(run(main, "completion"));
        // The import from Redis replaces the ordinary one only for certain sources, so completion does not know it.
        Set<String> flags = new TreeSet<>();
        HELP_FLAG.matcher(run(main, "import", "-", "--help")).results().forEach(flag -> flags.add(flag.group()));
        commands.flags.put("stave import -", flags);
        return commands;
    }

    /** Returns the commands and flags of the released listing that no longer exist. */
    public List<String> removed(List<String> listing) {
        List<String> removed = new ArrayList<>();
        for (String line : listing) {
            String[] released = line.split(": ", 2);
            Set<String> now = flags.get(released[0]);
            if (now == null) {
                removed.add(released[0]);
                continue;
            }
            for (String flag : released[1].split(" ", -1)) {
                if (!now.contains(flag)) {
                    removed.add(released[0] + " " + flag);
                }
            }
        }
        return removed;
    }

    private static String run(String... mainAndArguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of("-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path")));
        command.addAll(List.of(mainAndArguments));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(List.of(mainAndArguments) + " exited with " + process.exitValue() + ":\n" + output);
        }
        return output;
    }
}
