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

/** Options that are not on the command line: from the environment, or from the file that {@code --config} names. */
final class Surroundings {

    private static final String CONFIG = "--config";
    private static final Pattern KUBERNETES = Pattern.compile("_SERVICE_(HOST|PORT)|_PORT_\\d");

    private final CommandSpec command;
    private final Map<String, String> environment;
    private final List<String> typed;
    private List<Setting> file = List.of();

    /** With what was typed, whose options count more. */
    Surroundings(CommandSpec command, Map<String, String> environment, List<String> typed) {
        this.command = command;
        this.environment = environment;
        this.typed = typed;
    }

    /**
     * Returns what the surroundings say that the command line does not, in the form of a command line.
     *
     * @throws CommandException if the file cannot be read, or has a line that is not clear or no option
     */
    List<String> complete() {
        refuseSlips();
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
                more.add(name + "=" + plain(option, value));
            }
        }
        return more;
    }

    /** The options that a file may have. */
    private List<String> names() {
        return command.options().stream()
                .filter(option -> !option.usageHelp() && !option.longestName().equals(CONFIG))
                .map(option -> option.longestName().substring(2))
                .toList();
    }

    /** A value as the command line takes it: people write yes, and spaces behind commas. */
    private static String plain(OptionSpec option, String value) {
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

    /** Most other variables that begin like ours are of Kubernetes, and say where a service of our name is. */
    private void refuseSlips() {
        List<String> names = command.options().stream()
                .map(option -> nameOfVariable(option.longestName()))
                .toList();
        environment.forEach((variable, value) -> {
            boolean ours = variable.startsWith("STAVE_")
                    && !value.contains("://")
                    && !KUBERNETES.matcher(variable).find();
            if (ours && !names.contains(variable)) {
                names.stream()
                        .filter(name -> Suggestion.isSlip(variable, name))
                        .findFirst()
                        .ifPresent(name -> {
                            throw new CommandException(
                                    ExitCode.USAGE,
                                    "there is no variable " + variable + "; did you mean " + name + "?");
                        });
            }
        });
    }

    /** What the command line says; empty for an option without a value. */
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

    /** What the environment says, or else the file: there the last line counts, and all of them where many may be. */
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

    /** Where the value of an option comes from that was not typed, for people. */
    String origin(String name) {
        return variable(name) != null
                ? nameOfVariable(name)
                : lines(name).reduce((first, last) -> last).map(Setting::place).orElse("") + ": " + name.substring(2);
    }

    /** Says of a mistake where it is, if it was not typed: the message begins with the option, or quotes its value. */
    CommandException placed(CommandException mistake) {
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
        // Kubernetes tells each container of a service 'stave-http' that way; it is not meant for us. Files for
        // containers set to nothing what they leave open.
        return value == null || value.isEmpty() || value.startsWith("tcp://") ? null : value;
    }

    private static String nameOfVariable(String name) {
        return "STAVE_" + name.substring(2).replace('-', '_').toUpperCase(Locale.ROOT);
    }
}
