package io.stave.server.commands;

import io.stave.Options;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.Durations;
import io.stave.cli.common.Sizes;
import io.stave.cli.common.UserPath;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.function.Function;

/** Parses option values. Errors name the option. */
final class OptionValues {

    private static final int MAX_PORT = 65_535;

    private OptionValues() {}

    static Namespace namespace(String option, String name) {
        return read(option, name, Namespace::of);
    }

    static Duration time(String option, String text) {
        return read(option, text, Durations::parse);
    }

    /** Parses a time that may be zero, or a plain number of milliseconds. */
    static Duration millis(String option, String text) {
        return read(option, text, time -> Durations.parse(time, ChronoUnit.MILLIS));
    }

    static long size(String option, String text) {
        return read(option, text, Sizes::parse);
    }

    static long cacheSize(String option, String text) {
        return read(
                option,
                text,
                size -> Options.defaults().cacheBytes(Sizes.parse(size)).cacheBytes());
    }

    /** Validates a backup target, rejecting a path that contains unexpanded shell syntax. */
    static String target(String option, String address) {
        return read(option, address, text -> {
            if (!text.isBlank() && !text.contains("://")) {
                Path unused = UserPath.of(text);
            }
            return text;
        });
    }

    private static <T> T read(String option, String text, Function<String, T> reader) {
        try {
            return reader.apply(text);
        } catch (IllegalArgumentException | ServiceException e) {
            throw new CommandException(ExitCode.USAGE, option + ": " + e.getMessage());
        }
    }

    static void checkPort(String option, int port) {
        if (port < 0 || port > MAX_PORT) {
            throw new CommandException(
                    ExitCode.USAGE, option + " must be 1 to " + MAX_PORT + ", or 0 for any free port: " + port);
        }
    }
}
