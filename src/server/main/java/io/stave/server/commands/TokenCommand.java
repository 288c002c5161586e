package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** {@code stave token}: creates, lists and revokes the server's access tokens. */
@Command(
        name = "token",
        header = "Create, list and revoke the server's tokens.",
        description = {
            "",
            "Once a token exists, every request needs one. A running server picks up changes within two seconds. A token is shown only once, when it is created; only its hash is stored.",
            ""
        },
        subcommands = {TokenCommand.Create.class, TokenCommand.ListAll.class, TokenCommand.Delete.class},
        synopsisSubcommandLabel = "COMMAND",
        footer = {
            "",
            "Examples:",
            "  stave token create backup --right read",
            "  stave token create shop --namespace orders",
            "  stave token delete shop"
        })
public final class TokenCommand {

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    /** Parses a permission level. */
    static final class RightConverter implements ITypeConverter<Right> {
        @Override
        public Right convert(String name) {
            return Arrays.stream(Right.values())
                    .filter(right -> right.toString().equalsIgnoreCase(name))
                    .findAny()
                    .orElseThrow(() ->
                            new TypeConversionException("--right must be read, write or admin, not '" + name + "'"));
        }
    }

    /** The base class of the subcommands. */
    abstract static class TokenSubcommand extends DataCommand {

        TokenSubcommand(Terminal terminal) {
            super(terminal);
        }

        abstract void run(AccessControl access) throws IOException;

        /** Called if the directory does not exist. */
        void prepare() throws IOException {
            throw new CommandException(
                    ExitCode.FAILED,
                    "there is no directory '" + data + "'; specify the server's directory with --data");
        }

        @Override
        public final Integer call() throws IOException {
            if (!Files.isDirectory(data)) {
                prepare();
            }
            run(new AccessControl(data));
            return ExitCode.OK;
        }
    }

    /** {@code stave token create}. */
    @Command(name = "create", header = "Create a token and print it.")
    public static final class Create extends TokenSubcommand {

        @Parameters(paramLabel = "NAME", description = "The token's name in listings and messages.")
        private String name = "";

        @Option(
                names = "--right",
                paramLabel = "read|write|admin",
                defaultValue = "write",
                converter = RightConverter.class,
                description = "Permission level; each includes the previous ones. Default: write.")
        private Right right = Right.WRITE;

        @Option(
                names = "--namespace",
                paramLabel = "NAMESPACE",
                description = "Limit the token to this namespace. Default: all.")
        private @Nullable String namespace;

        public Create(Terminal terminal) {
            super(terminal);
        }

        /** A token may be created before the server's first start. */
        @Override
        void prepare() throws IOException {
            DataDirectory.create(data);
            terminal.err()
                    .println("stave: no server has run in '" + data + "' yet; to use this token, start the server "
                            + "with --data " + data);
        }

        @Override
        void run(AccessControl access) throws IOException {
            if (!name.matches("[\\w.-]{1,64}")) {
                throw new CommandException(
                        ExitCode.USAGE, "a name must have 1 to 64 letters, digits, dots, hyphens or underscores");
            }
            try {
                terminal.out()
                        .println(access.create(new Grant(
                                name,
                                right,
                                namespace == null ? null : OptionValues.namespace("--namespace", namespace))));
            } catch (IllegalArgumentException e) {
                throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()));
            }
        }
    }

    /** {@code stave token list}. */
    @Command(name = "list", header = "List the tokens: name, right and namespace.")
    public static final class ListAll extends TokenSubcommand {

        public ListAll(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(AccessControl access) {
            for (Grant grant : access.grants()) {
                terminal.out()
                        .println(grant.name() + "  " + grant.right() + "  "
                                + (grant.namespace() == null ? "all namespaces" : grant.namespace()));
            }
        }
    }

    /** {@code stave token delete}. */
    @Command(name = "delete", header = "Revoke a token.")
    public static final class Delete extends TokenSubcommand {

        @Parameters(paramLabel = "NAME", description = "The token's name.")
        private String name = "";

        public Delete(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(AccessControl access) throws IOException {
            if (!access.delete(name)) {
                throw new CommandException(ExitCode.FAILED, "there is no token '" + name + "'");
            }
            if (access.isOpen()) {
                terminal.err()
                        .println(
                                "stave: that was the last token: a server that listens only on this machine is now open to all local users, and one that listens on a network rejects everyone");
            }
        }
    }
}
