package io.stave.server.commands;

import io.stave.cli.Suggestion;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.commands.ConfigFile.Setting;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** The sources of options other than the command line: environment variables and the {@code --config} file. */
final class ConfigSources {

    private static final String CONFIG = "--config";
    private static final Pattern KUBERNETES = Pattern.compile("_SERVICE_(HOST|PORT)|_PORT_\\d");

    private final CommandSpec command;
    private final Map<String, String> environment;
    private final List<String> typed;
    private List<Setting> file = List.of();

    /** {@code typed} is the command line, which takes precedence. */
    ConfigSources(CommandSpec command, Map<String, String> environment, List<String> typed) {
        this.command = command;
        this.environment = environment;
        this.typed = typed;
    }

    /**
     * Returns the options that are set here but not on the command line, as command-line arguments.
     *
     * @throws CommandException if the file is unreadable, or has an ambiguous line or an unknown option
     */
    List<String> additionalArguments() {
        rejectMisspelledVariables();
        String path = typed(CONFIG);
        path = path == null ? variable(CONFIG) : path;
        if (path != null) {
            try {
                file = ConfigFile.read(Path.of(path), names());
            } catch (IOException e) {
                throw CommandException.of(ExitCode.USAGE, e);
            }
        }
        List<String> more = new ArrayList<>();
        for (OptionSpec option : command.options()) {
            String name = option.longestName();
            boolean taken = option.usageHelp() || name.equals(CONFIG) || typed(name) != null;
            String value = taken ? null : value(option);
            if (value != null) {
                more.add(name + "=" + normalize(option, value));
            }
        }
        return more;
    }

    /** The options allowed in a file. */
    private List<String> names() {
        return command.options().stream()
                .filter(option -> !option.usageHelp() && !option.longestName().equals(CONFIG))
                .map(option -> option.longestName().substring(2))
                .toList();
    }

    /** Converts a value to command-line syntax, allowing for "yes" and for spaces around commas. */
    private static String normalize(OptionSpec option, String value) {
        if (option.isMultiValue()) {
            return value.replaceAll("\\s*,\\s*", ",");
        }
        if (option.type() != boolean.class) {
            return value;
        }
        return switch (value.toLowerCase(Locale.ROOT)) {
            case "yes", "on", "1" -> "true";
            case "no", "off", "0" -> "false";
            default -> value;
        };
    }

    /**
     * Rejects likely typos only. Most other {@code STAVE_} variables are injected by Kubernetes for a service of that
     * name.
     */
    private void rejectMisspelledVariables() {
        List<String> names = command.options().stream()
                .map(option -> nameOfVariable(option.longestName()))
                .toList();
        environment.forEach((variable, value) -> {
            boolean ours = variable.startsWith("STAVE_")
                    && !value.contains("://")
                    && !KUBERNETES.matcher(variable).find();
            if (ours && !names.contains(variable)) {
                names.stream()
                        .filter(name -> Suggestion.isTypo(variable, name))
                        .findFirst()
                        .ifPresent(name -> {
                            throw new CommandException(
                                    ExitCode.USAGE,
                                    "there is no variable " + variable + "; did you mean " + name + "?");
                        });
            }
        });
    }

    /** The option's value on the command line; empty if it has no value, null if it is absent. */
    private @Nullable String typed(String name) {
        for (int i = 0; i < typed.size(); i++) {
            String word = typed.get(i);
            if (word.startsWith(name + "=")) {
                return word.substring(name.length() + 1);
            }
            if (word.equals(name)) {
                return i + 1 < typed.size() ? typed.get(i + 1) : "";
            }
        }
        return null;
    }

    /**
     * The value from the environment, or else from the file, where the last line wins and multi-value options
     * accumulate.
     */
    private @Nullable String value(OptionSpec option) {
        String value = variable(option.longestName());
        if (value != null) {
            return value;
        }
        List<String> values = lines(option.longestName())
                .map(Setting::value)
                .filter(text -> !text.isEmpty() || option.type() == boolean.class)
                .toList();
        if (values.isEmpty()) {
            return null;
        }
        return option.isMultiValue() ? String.join(",", values) : values.get(values.size() - 1);
    }

    private Stream<Setting> lines(String name) {
        return file.stream().filter(setting -> setting.name().equals(name.substring(2)));
    }

    /** Describes the variable or line that set an option. */
    String origin(String name) {
        return variable(name) != null
                ? nameOfVariable(name)
                : lines(name).reduce((first, last) -> last).map(Setting::place).orElse("") + ": " + name.substring(2);
    }

    /** Adds the source of a bad value to an error, if the message starts with the option or quotes the value. */
    CommandException withOrigin(CommandException mistake) {
        String message = String.valueOf(mistake.getMessage());
        String name = message.split("[ :]", 2)[0];
        if (name.startsWith("--")) {
            boolean elsewhere = typed(name) == null
                    && (variable(name) != null || lines(name).findAny().isPresent());
            return elsewhere
                    ? new CommandException(mistake.exitCode(), origin(name) + message.substring(name.length()))
                    : mistake;
        }
        return file.stream()
                .filter(setting -> Stream.of(setting.value().split(","))
                        .anyMatch(value -> message.contains("'" + value.strip() + "'")))
                .findFirst()
                .map(setting -> new CommandException(mistake.exitCode(), setting.place() + ": " + message))
                .orElse(mistake);
    }

    private @Nullable String variable(String name) {
        String value = environment.get(nameOfVariable(name));
        // Kubernetes injects tcp:// variables for a service named 'stave-http', and container files often set unused
        // variables to the empty string. Ignore both.
        return value == null || value.isEmpty() || value.startsWith("tcp://") ? null : value;
    }

    private static String nameOfVariable(String name) {
        return "STAVE_" + name.substring(2).replace('-', '_').toUpperCase(Locale.ROOT);
    }
}
