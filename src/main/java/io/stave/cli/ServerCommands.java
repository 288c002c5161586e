package io.stave.cli;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Model.CommandSpec;

/** Placeholders for the server's commands, so that the help and the suggestions for a typo work without the server. */
final class ServerCommands {

    /** Names and summaries, in the order of the help. The server's tests compare them with its commands. */
    static final List<Map.Entry<String, String>> SUMMARIES = List.of(
            Map.entry("serve", "Serve a store over HTTP, gRPC and the Redis protocol."),
            Map.entry("token", "Create, list and revoke the server's tokens."),
            Map.entry("cluster", "Create and manage a cluster of replicated servers."),
            Map.entry("follow", "Keep a copy of a server's data up to date."));

    private ServerCommands() {}

    /** Returns a command that accepts any arguments, and says where to find the real one. */
    static CommandSpec placeholder(String name, String summary) {
        Runnable refuse = () -> {
            throw new CommandException(
                    ExitCode.USAGE,
                    "'" + name + "' is not in this jar: run it with the stave script or the server jar");
        };
        CommandSpec command = CommandSpec.wrapWithoutInspection(refuse).name(name);
        command.usageMessage().header(summary);
        command.parser().unmatchedArgumentsAllowed(true);
        return command;
    }
}
