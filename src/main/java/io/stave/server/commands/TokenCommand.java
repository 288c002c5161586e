package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.server.util.Access;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** {@code stave token}: makes, lists and withdraws the tokens by which the server knows its users. */
@Command(
        name = "token",
        header = "Make, list and withdraw the server's tokens.",
        description = {
            "",
            "From the first token on, every request needs one. A running server takes note within a second"
                    + " or two. A token is shown once, when it is made; only its hash is kept.",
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
    private boolean help;

    /** The rights as people write them. */
    static final class RightName implements ITypeConverter<Right> {
        @Override
        public Right convert(String name) {
            return Arrays.stream(Right.values())
                    .filter(right -> right.toString().equalsIgnoreCase(name))
                    .findAny()
                    .orElseThrow(
                            () -> new TypeConversionException("--right is read, write or admin, not '" + name + "'"));
        }
    }

    /** What each of them needs. */
    abstract static class InDirectory extends DataCommand {

        InDirectory(Terminal terminal) {
            super(terminal);
        }

        abstract void run(Access access) throws IOException;

        /** Called if the directory is not there. */
        void prepare() throws IOException {
            throw new CommandException(
                    ExitCode.FAILED, "there is no directory '" + data + "'; name that of the server with --data");
        }

        @Override
        public final Integer call() throws IOException {
            if (!Files.isDirectory(data)) {
                prepare();
            }
            run(new Access(data));
            return ExitCode.OK;
        }
    }

    /** {@code stave token create}. */
    @Command(name = "create", header = "Make a token and print it.")
    public static final class Create extends InDirectory {

        @Parameters(paramLabel = "NAME", description = "What the token is called in lists and messages.")
        private String name = "";

        @Option(
                names = "--right",
                paramLabel = "read|write|admin",
                defaultValue = "write",
                converter = RightName.class,
                description = "The most that it allows; each right has those before it. Default: write.")
        private Right right = Right.WRITE;

        @Option(
                names = "--namespace",
                paramLabel = "NAMESPACE",
                description = "The only one it is good for. Default: all.")
        private @Nullable String namespace;

        /** Writes to a terminal. */
        public Create(Terminal terminal) {
            super(terminal);
        }

        /** A token may be made before the server starts for the first time. */
        @Override
        void prepare() throws IOException {
            DataDirectory.create(data);
            terminal.err()
                    .println("stave: no server has run in '" + data + "' yet; start the one that is to know this token "
                            + "with --data " + data);
        }

        @Override
        void run(Access access) throws IOException {
            if (!name.matches("[\\w.-]{1,64}")) {
                throw new CommandException(
                        ExitCode.USAGE, "a name has 1 to 64 letters, digits, dots, hyphens or underscores");
            }
            try {
                terminal.out()
                        .println(access.create(new Grant(
                                name, right, namespace == null ? null : Typed.namespace("--namespace", namespace))));
            } catch (IllegalArgumentException e) {
                throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()));
            }
        }
    }

    /** {@code stave token list}. */
    @Command(name = "list", header = "List the tokens: name, right and namespace.")
    public static final class ListAll extends InDirectory {

        /** Writes to a terminal. */
        public ListAll(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Access access) {
            for (Grant grant : access.grants()) {
                terminal.out()
                        .println(grant.name() + "  " + grant.right() + "  "
                                + (grant.namespace() == null ? "all namespaces" : grant.namespace()));
            }
        }
    }

    /** {@code stave token delete}. */
    @Command(name = "delete", header = "Withdraw a token.")
    public static final class Delete extends InDirectory {

        @Parameters(paramLabel = "NAME", description = "The token's name.")
        private String name = "";

        /** Writes to a terminal. */
        public Delete(Terminal terminal) {
            super(terminal);
        }

        @Override
        void run(Access access) throws IOException {
            if (!access.delete(name)) {
                throw new CommandException(ExitCode.FAILED, "there is no token '" + name + "'");
            }
            if (access.isOpen()) {
                terminal.err()
                        .println(
                                "stave: that was the last token: everybody on this machine may now use a server that listens"
                                        + " only here, and nobody one that listens beyond it");
            }
        }
    }
}
