package io.stave.cli;

import io.stave.StaveException;
import io.stave.cli.commands.CheckpointCommand;
import io.stave.cli.commands.MergeCommand;
import io.stave.cli.commands.RepairCommand;
import io.stave.cli.commands.RestoreCommand;
import io.stave.cli.common.CommandException;
import io.stave.cli.data.ChangesCommand;
import io.stave.cli.data.DeleteCommand;
import io.stave.cli.data.ExportCommand;
import io.stave.cli.data.GetCommand;
import io.stave.cli.data.ImportCommand;
import io.stave.cli.data.PutCommand;
import io.stave.cli.data.ScanCommand;
import io.stave.cli.inspect.InfoCommand;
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

/** The command line {@code stave}: finds the command, and turns what comes of it into an exit code. */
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
            "  stave info my-store          what it contains, what uses the space",
            "  stave verify my-store        check every checksum",
            "  stave merge my-store         free the space of deleted data",
            "  stave help COMMAND           how to use a command",
            "",
            "Commands that only read take no lock and change nothing. They work while",
            "another process has the store open for writing.",
            "",
            "Output is UTF-8, and so are arguments unless the locale names another encoding.",
            "",
            "Exit codes: 0 success, 1 failure, 2 wrong usage, 3 damage found, 4 locked by",
            "another process, 141 the reader of an export has ended."
        })
public final class Main implements Runnable {

    private static final int USAGE_WIDTH = 80;

    /** Every command by its name, in the order in which the help shows them. */
    static final Map<String, Class<?>> COMMANDS = new LinkedHashMap<>();

    static {
        COMMANDS.put("get", GetCommand.class);
        COMMANDS.put("put", PutCommand.class);
        COMMANDS.put("delete", DeleteCommand.class);
        COMMANDS.put("scan", ScanCommand.class);
        COMMANDS.put("changes", ChangesCommand.class);
        COMMANDS.put("export", ExportCommand.class);
        COMMANDS.put("import", ImportCommand.class);
        COMMANDS.put("info", InfoCommand.class);
        COMMANDS.put("stats", StatsCommand.class);
        COMMANDS.put("verify", VerifyCommand.class);
        COMMANDS.put("hint", HintCommand.class);
        COMMANDS.put("segment", SegmentCommand.class);
        COMMANDS.put("merge", MergeCommand.class);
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
    private boolean help;

    @Option(
            names = {"-V", "--version"},
            versionHelp = true,
            description = "Show the version.")
    private boolean version;

    @Spec
    private @Nullable CommandSpec spec;

    private Main() {}

    @Override
    public void run() {
        throw new ParameterException(Objects.requireNonNull(spec).commandLine(), "no command given");
    }

    /**
     * Runs a command and ends the process.
     *
     * @param arguments the command line
     */
    public static void main(String[] arguments) {
        main(arguments, Map.of());
    }

    /**
     * Runs a command and ends the process.
     *
     * @param arguments the command line
     * @param more commands that the help shows before all others, by their names; they go before those of the same name
     */
    public static void main(String[] arguments, Map<String, Class<?>> more) {
        Map<String, Class<?>> own = new LinkedHashMap<>(COMMANDS);
        COMMANDS.clear();
        COMMANDS.putAll(more);
        own.forEach(COMMANDS::putIfAbsent);
        // What the store logs looks like every other message, without the date and the class of Java's default.
        System.getProperties().putIfAbsent("java.util.logging.SimpleFormatter.format", "stave: %5$s%6$s%n");
        Terminal terminal = Terminal.ofThisProcess();
        int code;
        try {
            code = run(terminal, List.of(), Arguments.ofThisProcess().asTyped(arguments));
        } catch (CommandException e) {
            code = fail(terminal, e);
        } catch (OutOfMemoryError e) {
            String message = "not enough memory (" + e.getMessage() + "): allow Java more, for example with -Xmx2g";
            code = fail(terminal, new CommandException(ExitCode.FAILED, message));
        }
        System.exit(code);
    }

    /**
     * Runs a command.
     *
     * @param more what may be run beside the commands there are
     * @return the exit code
     */
    static int run(Terminal terminal, List<Object> more, String... arguments) {
        CommandLine commandLine = new CommandLine(new Main(), new Factory(terminal));
        commands(arguments).forEach(commandLine::addSubcommand);
        more.forEach(commandLine::addSubcommand);
        commandLine.setOut(new PrintWriter(terminal.out(), true));
        commandLine.setErr(new PrintWriter(terminal.err(), true));
        commandLine.setColorScheme(
                CommandLine.Help.defaultColorScheme(terminal.outStyle().colour() ? Ansi.ON : Ansi.OFF));
        commandLine.setUsageHelpWidth(USAGE_WIDTH);
        // A key may begin with '@', and is no file of arguments.
        commandLine.setExpandAtFiles(false);
        commandLine.registerConverter(Path.class, Arguments.ofThisProcess());
        commandLine.setExecutionStrategy(parsed -> {
            CommandLine.ParseResult last = parsed;
            while (last.hasSubcommand()) {
                last = last.subcommand();
            }
            if (!last.unmatched().isEmpty() && !last.commandSpec().subcommands().isEmpty()) {
                // With --help behind it picocli passes over a command that there is not.
                throw new UnmatchedArgumentException(last.commandSpec().commandLine(), last.unmatched());
            }
            try {
                return new CommandLine.RunLast().execute(parsed);
            } catch (OutputException e) {
                return fail(terminal, e); // picocli prints help itself, outside of the commands
            }
        });
        commandLine.setParameterExceptionHandler((mistake, words) -> {
            complain(terminal, explain(mistake, words));
            String name = mistake.getCommandLine().getCommandSpec().qualifiedName();
            terminal.err().println("Try '" + name + " --help'.");
            return ExitCode.USAGE;
        });
        commandLine.setExecutionExceptionHandler((failure, ignored, parsed) -> fail(terminal, failure));
        return commandLine.execute(arguments);
    }

    private static String explain(ParameterException mistake, String... words) {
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
                    return "there is no option '" + name + "'"
                            + (suggestion.isEmpty() ? behindDashes(command) : suggestion);
                }
            }
        }
        if (unmatched) {
            String word = ((UnmatchedArgumentException) mistake).getUnmatched().get(0);
            if (command.subcommands().isEmpty()) {
                return "one argument too many: '" + word.replaceFirst("://[^/@]*@", "://...@") + "'"; // of a password
            }
            Set<String> names = new LinkedHashSet<>(command.subcommands().keySet());
            names.addAll(command.optionsMap().keySet()); // for 'version', which is an option here
            return "there is no command '" + word + "'" + Suggestion.of(word, names);
        }
        return String.valueOf(mistake.getMessage())
                .replaceFirst("^Invalid value for positional parameter at index \\d+ \\(\\w+\\): ", "")
                .replaceFirst("is not an? (long|int)$", "is not a whole number");
    }

    private static String behindDashes(CommandSpec command) {
        boolean takesKey = command.positionalParameters().stream()
                .anyMatch(parameter -> parameter.paramLabel().equals("KEY"));
        return takesKey ? "; put '--' before a key or value that begins with '-'" : "";
    }

    /** To make picocli know a command takes some ten milliseconds: so it hears of all of them only where it must. */
    private static Collection<Class<?>> commands(String[] arguments) {
        Class<?> chosen = arguments.length == 0 ? null : COMMANDS.get(arguments[0]);
        boolean all = chosen == null || chosen.equals(CompletionCommand.class) || chosen.equals(HelpCommand.class);
        return all ? COMMANDS.values() : List.of(Objects.requireNonNull(chosen));
    }

    private static int fail(Terminal terminal, Exception failure) {
        if (failure instanceof CommandException failed) {
            complain(terminal, failed.getMessage());
            return failed.exitCode();
        }
        if (failure instanceof OutputException output) {
            if (output.getMessage() != null) {
                complain(terminal, output.getMessage());
            }
            return output.exitCode();
        }
        if (failure instanceof StaveException || failure instanceof IOException) {
            complain(terminal, failure instanceof IOException io ? explain(io) : failure.getMessage());
        } else {
            complain(terminal, "this is a bug in stave; please report it with what follows");
            StringWriter trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            lines(trace.toString()).forEach(terminal.err()::println);
        }
        return ExitCode.of(failure);
    }

    /** What went wrong with a file needs no name of a class; other failures may be hard to understand without it. */
    private static String explain(IOException failure) {
        boolean plain = failure.getClass().equals(IOException.class) || failure instanceof FileSystemException;
        return plain ? FileErrors.describe(failure) : failure.toString();
    }

    /** Complaints may quote anything: a name of a file, what another process said. */
    private static void complain(Terminal terminal, @Nullable String message) {
        lines(String.valueOf(message))
                .forEach(line -> terminal.err().println(terminal.errStyle().bad("stave: ") + line));
    }

    /** The lines of a text, as they can be shown. */
    private static List<String> lines(String text) {
        return Arrays.stream(text.stripTrailing().split("\r?\n", -1))
                .map(line -> Text.safe(line.replace("\t", "    ")))
                .toList();
    }

    /** Gives each command the terminal to write to. */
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

    /** What {@code --version} says. */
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
