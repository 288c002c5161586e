package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.common.Durations;
import io.stave.cli.common.Sizes;
import io.stave.cli.common.TypedPath;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Function;

/** Reads what somebody has typed for an option, which the complaint names if it makes no sense. */
final class Typed {

    private static final int MOST_PORT = 65_535;

    private Typed() {}

    static Namespace namespace(String option, String name) {
        return read(option, name, Namespace::of);
    }

    static Duration time(String option, String text) {
        return read(option, text, Durations::parse);
    }

    static long size(String option, String text) {
        return read(option, text, Sizes::parse);
    }

    /** Returns where backups go, if no part of a directory's name is left to a shell. */
    static String target(String option, String address) {
        return read(option, address, text -> {
            if (!text.isBlank() && !text.contains("://")) {
                Path unused = TypedPath.of(text);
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
        if (port < 0 || port > MOST_PORT) {
            throw new CommandException(
                    ExitCode.USAGE, option + " takes 1 to " + MOST_PORT + ", or 0 for any that is free: " + port);
        }
    }
}
