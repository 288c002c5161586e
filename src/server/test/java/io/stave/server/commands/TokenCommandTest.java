package io.stave.server.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant.Right;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests {@code stave token}. A token created in the wrong directory protects nothing, although it appears to. */
class TokenCommandTest {

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private final Terminal terminal =
            new Terminal(new PrintStream(out, true), new PrintStream(err, true), Style.PLAIN, Style.PLAIN, false);

    @TempDir
    private Path directory;

    private void run(TokenCommand.TokenSubcommand command, Path data, String... words) throws IOException {
        CommandLine line = new CommandLine(command);
        line.parseArgs(words);
        command.data = data;
        assertEquals(ExitCode.OK, command.call());
    }

    @Test
    void tokenCreatePrintsOnlyTheTokenAndWarnsAboutANewDirectory() throws IOException {
        Path fresh = directory.resolve("fresh");
        run(new TokenCommand.Create(terminal), fresh, "shop", "--right=read");
        String token = out.toString(StandardCharsets.UTF_8).strip();
        new AccessControl(fresh).of(token).check(Right.READ, null);
        assertTrue(err.toString(StandardCharsets.UTF_8).contains("--data " + fresh), err.toString());
        err.reset();
        run(new TokenCommand.Create(terminal), fresh, "other");
        run(new TokenCommand.ListAll(terminal), fresh);
        assertEquals("", err.toString(StandardCharsets.UTF_8));
    }

    @Test
    void revokingTheLastTokenPrintsAWarning() throws IOException {
        run(new TokenCommand.Create(terminal), directory, "first");
        run(new TokenCommand.Create(terminal), directory, "second");
        run(new TokenCommand.Delete(terminal), directory, "first");
        assertEquals("", err.toString(StandardCharsets.UTF_8));
        run(new TokenCommand.Delete(terminal), directory, "second");
        assertTrue(err.toString(StandardCharsets.UTF_8).contains("open to all local users"), err.toString());
    }

    @Test
    void tokenListAndRevokeFailOnAMissingDirectory() {
        Path missing = directory.resolve("missing");
        assertThrows(CommandException.class, () -> run(new TokenCommand.ListAll(terminal), missing));
        assertThrows(CommandException.class, () -> run(new TokenCommand.Delete(terminal), missing, "shop"));
        assertFalse(Files.exists(missing));
    }

    @Test
    void tokenCreateWithAnInvalidNamespaceIsAUsageError() {
        CommandException error = assertThrows(
                CommandException.class,
                () -> run(new TokenCommand.Create(terminal), directory, "shop", "--namespace=a b"));
        assertEquals(ExitCode.USAGE, error.exitCode());
    }
}
