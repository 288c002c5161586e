package io.stave.cli;

import io.stave.StaveException;
import io.stave.cli.backup.BackupCommand;
import io.stave.cli.commands.CheckpointCommand;
import io.stave.cli.commands.MergeCommand;
import io.stave.cli.commands.RepairCommand;
import io.stave.cli.commands.RestoreCommand;
import io.stave.cli.common.CommandException;
import io.stave.cli.data.ChangesCommand;
import io.stave.cli.data.DeleteCommand;
import io.stave.cli.data.DropCommand;
import io.stave.cli.data.ExportCommand;
import io.stave.cli.data.GetCommand;
import io.stave.cli.data.ImportCommand;
import io.stave.cli.data.PutCommand;
import io.stave.cli.data.ScanCommand;
import io.stave.cli.inspect.InfoCommand;
import io.stave.cli.inspect.ManifestCommand;
import io.stave.cli.inspect.StatsCommand;
import io.stave.cli.inspect.VerifyCommand;
import io.stave.cli.report.ReportCommand;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.OutputException;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.tour.TourCommand;
import io.stave.cli.watch.WatchCommand;
import io.stave.engine.io.FileErrors;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Constructor;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.IFactory;
import picocli.CommandLine.IVersionProvider;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** Entry point of the {@code stave} CLI: dispatches to a command and maps its outcome to an exit code. */
@Command(
        name = "stave",
        header = "An embeddable, durable key-value store.",
        synopsisSubcommandLabel = "COMMAND",
        versionProvider = Main.Version.class,
        commandListHeading = "%nCommands:%n",
        footer = {
            "",
            "Examples:",
            "  stave put --create my-store planet world",
            "  stave get my-store planet",
            "  stave info my-store          show contents and disk usage",
            "  stave verify my-store        check every checksum",
            "  stave merge my-store         reclaim space from deleted data",
            "  stave help COMMAND           show help for a command",
            "",
            "Read-only commands take no lock and change nothing. They work while",
            "another process has the store open for writing.",
            "",
            "Output is UTF-8, and so are arguments unless the locale names another encoding.",
            "",
            "Exit codes: 0 success, 1 failure, 2 usage error, 3 damage found, 4 locked by",
            "another process, 141 broken pipe during an export."
        })
public final class Main implements Runnable {

    private static final int USAGE_WIDTH = 80;

    /** All commands by name, in the order the help lists them. */
    static final Map<String, Class<?>> COMMANDS = new LinkedHashMap<>();

    static {
        COMMANDS.put("get", GetCommand.class);
        COMMANDS.put("put", PutCommand.class);
        COMMANDS.put("delete", DeleteCommand.class);
        COMMANDS.put("drop", DropCommand.class);
        COMMANDS.put("scan", ScanCommand.class);
        COMMANDS.put("changes", ChangesCommand.class);
        COMMANDS.put("export", ExportCommand.class);
        COMMANDS.put("import", ImportCommand.class);
        COMMANDS.put("info", InfoCommand.class);
        COMMANDS.put("stats", StatsCommand.class);
        COMMANDS.put("verify", VerifyCommand.class);
        COMMANDS.put("hint", HintCommand.class);
        COMMANDS.put("segment", SegmentCommand.class);
        COMMANDS.put("manifest", ManifestCommand.class);
        COMMANDS.put("merge", MergeCommand.class);
        COMMANDS.put("backup", BackupCommand.class);
        COMMANDS.put("checkpoint", CheckpointCommand.class);
        COMMANDS.put("restore", RestoreCommand.class);
        COMMANDS.put("repair", RepairCommand.class);
        COMMANDS.put("watch", WatchCommand.class);
        COMMANDS.put("report", ReportCommand.class);
        COMMANDS.put("tour", TourCommand.class);
        COMMANDS.put("completion", CompletionCommand.class);
        COMMANDS.put("help", HelpCommand.class);
    }

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    @Option(
            names = {"-V", "--version"},
            versionHelp = true,
            description = "Show the version.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean version;

    @Spec
    private @Nullable CommandSpec spec;

    private Main() {}

    @Override
    public void run() {
        throw new ParameterException(Objects.requireNonNull(spec).commandLine(), "no command given");
    }

    /**
     * Runs a command and exits.
     *
     * @param arguments the command line
     */
    public static void main(String[] arguments) {
        main(arguments, Map.of());
    }

    /**
     * Runs a command and exits the JVM.
     *
     * @param arguments the command line
     * @param more additional commands by name; they are listed first in the help and override built-in commands of the
     *     same name
     */
    public static void main(String[] arguments, Map<String, Class<?>> more) {
        Map<String, Class<?>> own = new LinkedHashMap<>(COMMANDS);
        COMMANDS.clear();
        COMMANDS.putAll(more);
        own.forEach(COMMANDS::putIfAbsent);
        // Format the store's log output like other messages, without the default timestamp and class name.
        System.getProperties().putIfAbsent("java.util.logging.SimpleFormatter.format", "stave: %5$s%6$s%n");
        Terminal terminal = Terminal.ofThisProcess();
        int code;
        try {
            code = run(terminal, List.of(), ArgumentDecoder.ofThisProcess().decode(arguments));
        } catch (CommandException e) {
            code = fail(terminal, e);
        } catch (OutOfMemoryError e) {
            String message =
                    "not enough memory (" + e.getMessage() + "): increase the Java heap, for example with -Xmx2g";
            code = fail(terminal, new CommandException(ExitCode.FAILED, message));
        }
        System.exit(code);
    }

    /**
     * Runs a command.
     *
     * @param more additional subcommands
     * @return the exit code
     */
    static int run(Terminal terminal, List<Object> more, String... arguments) {
        Factory factory = new Factory(terminal);
        CommandLine commandLine = new CommandLine(new Main(), factory);
        addServerPlaceholders(commandLine, arguments);
        // picocli applies a command's model transformer only in this constructor.
        commands(arguments).forEach(type -> commandLine.addSubcommand(new CommandLine(type, factory)));
        more.forEach(commandLine::addSubcommand);
        commandLine.setOut(new PrintWriter(terminal.out(), true, StandardCharsets.UTF_8));
        commandLine.setErr(new PrintWriter(terminal.err(), true, StandardCharsets.UTF_8));
        commandLine.setColorScheme(
                CommandLine.Help.defaultColorScheme(terminal.outStyle().colour() ? Ansi.ON : Ansi.OFF));
        commandLine.setUsageHelpWidth(USAGE_WIDTH);
        // Keys may start with '@', which picocli would otherwise treat as an argument file.
        commandLine.setExpandAtFiles(false);
        commandLine.registerConverter(Path.class, ArgumentDecoder.ofThisProcess());
        commandLine.setExecutionStrategy(parsed -> {
            CommandLine.ParseResult last = parsed;
            while (last.hasSubcommand()) {
                last = last.subcommand();
            }
            if (!last.unmatched().isEmpty() && !last.commandSpec().subcommands().isEmpty()) {
                // picocli ignores an unknown command if --help follows it.
                throw new UnmatchedArgumentException(last.commandSpec().commandLine(), last.unmatched());
            }
            try {
                return new CommandLine.RunLast().execute(parsed);
            } catch (OutputException e) {
                return fail(terminal, e); // picocli prints help itself, outside any command
            }
        });
        commandLine.setParameterExceptionHandler((mistake, words) -> {
            printError(terminal, describeError(mistake, words));
            String name = mistake.getCommandLine().getCommandSpec().qualifiedName();
            terminal.err().println("Try '" + name + " --help'.");
            return ExitCode.USAGE;
        });
        commandLine.setExecutionExceptionHandler((failure, ignored, parsed) -> fail(terminal, failure));
        return commandLine.execute(arguments);
    }

    private static String describeError(ParameterException mistake, String... words) {
        CommandSpec command = mistake.getCommandLine().getCommandSpec();
        boolean unmatched = mistake instanceof UnmatchedArgumentException;
        if (unmatched || mistake instanceof MissingParameterException) {
            for (String word : words) {
                String name = word.split("=", 2)[0];
                if (name.equals("--")) {
                    break;
                }
                if (name.startsWith("-") && name.length() > 1 && command.findOption(name) == null) {
                    String suggestion = Suggestion.of(name, command.optionsMap().keySet());
                    return "unknown option '" + name + "'"
                            + (suggestion.isEmpty() ? doubleDashHint(command) : suggestion);
                }
            }
        }
        if (unmatched) {
            String word = ((UnmatchedArgumentException) mistake).getUnmatched().get(0);
            if (command.subcommands().isEmpty()) {
                return "unexpected argument: '" + word.replaceFirst("://[^/@]*@", "://...@") + "'"; // hide credentials
            }
            Set<String> names = new LinkedHashSet<>(command.subcommands().keySet());
            names.addAll(command.optionsMap().keySet()); // suggests --version for 'version'
            return "unknown command '" + word + "'" + Suggestion.of(word, names);
        }
        return String.valueOf(mistake.getMessage())
                .replaceFirst("^Invalid value for positional parameter at index \\d+ \\(\\w+\\): ", "")
                .replaceFirst("is not an? (long|int)$", "is not a whole number");
    }

    private static String doubleDashHint(CommandSpec command) {
        boolean takesKey = command.positionalParameters().stream()
                .anyMatch(parameter -> parameter.paramLabel().equals("KEY"));
        return takesKey ? "; put '--' before a key or value that begins with '-'" : "";
    }

    /** Returns the commands to register. Each costs picocli about 10 ms, so all are registered only when necessary. */
    private static Collection<Class<?>> commands(String[] arguments) {
        Class<?> chosen = arguments.length == 0 ? null : COMMANDS.get(arguments[0]);
        boolean all = chosen == null || chosen.equals(CompletionCommand.class) || chosen.equals(HelpCommand.class);
        return all ? COMMANDS.values() : List.of(Objects.requireNonNull(chosen));
    }

    /** Lists the server's commands if they are absent. A completion script offers only what this jar can run. */
    private static void addServerPlaceholders(CommandLine commandLine, String[] arguments) {
        if (arguments.length == 0 || arguments[0].equals("help") || !COMMANDS.containsKey(arguments[0])) {
            for (Map.Entry<String, String> command : ServerCommands.SUMMARIES) {
                if (!COMMANDS.containsKey(command.getKey())) {
                    commandLine.addSubcommand(ServerCommands.placeholder(command.getKey(), command.getValue()));
                }
            }
        }
    }

    private static int fail(Terminal terminal, Exception failure) {
        if (failure instanceof CommandException failed) {
            printError(terminal, failed.getMessage());
            return failed.exitCode();
        }
        if (failure instanceof OutputException output) {
            if (output.getMessage() != null) {
                printError(terminal, output.getMessage());
            }
            return output.exitCode();
        }
        if (failure instanceof StaveException || failure instanceof IOException) {
            printError(terminal, failure instanceof IOException io ? describeError(io) : failure.getMessage());
        } else {
            printError(terminal, "this is a bug in stave; please report it with this stack trace");
            StringWriter trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            lines(trace.toString()).forEach(terminal.err()::println);
        }
        return ExitCode.of(failure);
    }

    /** File errors are clear without the exception's class name; other errors may not be. */
    private static String describeError(IOException failure) {
        boolean plain = failure.getClass().equals(IOException.class) || failure instanceof FileSystemException;
        return plain ? FileErrors.describe(failure) : failure.toString();
    }

    /** Prints an error. Sanitizes it, because it may quote file names or another process's output. */
    private static void printError(Terminal terminal, @Nullable String message) {
        lines(String.valueOf(message))
                .forEach(line -> terminal.err().println(terminal.errStyle().bad("stave: ") + line));
    }

    /** Splits text into lines that are safe to print on a terminal. */
    private static List<String> lines(String text) {
        return Arrays.stream(text.stripTrailing().split("\r?\n", -1))
                .map(line -> Text.safe(line.replace("\t", "    ")))
                .toList();
    }

    /** Passes the terminal to each command's constructor. */
    private record Factory(Terminal terminal) implements IFactory {
        @Override
        public <K> K create(Class<K> type) throws Exception {
            for (Constructor<?> constructor : type.getConstructors()) {
                if (Arrays.equals(constructor.getParameterTypes(), new Class<?>[] {Terminal.class})) {
                    return type.cast(constructor.newInstance(terminal));
                }
            }
            return CommandLine.defaultFactory().create(type);
        }
    }

    /** Provides the output of {@code --version}. */
    static final class Version implements IVersionProvider {
        @Override
        public String[] getVersion() {
            String version = Main.class.getPackage().getImplementationVersion();
            return new String[] {
                "stave " + (version == null ? "(not packaged)" : version),
                "Java " + Runtime.version() + ", " + System.getProperty("java.vendor")
            };
        }
    }
}
