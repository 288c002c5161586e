package io.stave.cli;

import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Terminal;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The result of running a command.
 *
 * @param code the exit code
 * @param out the standard output
 * @param err the standard error
 */
public record CommandResult(int code, String out, String err) {

    /** Runs a command as in a pipe, without colour. */
    public static CommandResult of(Object... arguments) {
        return of(Style.PLAIN, arguments);
    }

    /** Runs a command with the given output style. */
    static CommandResult of(Style style, Object... arguments) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Terminal terminal = new Terminal(
                new PrintStream(out, true, StandardCharsets.UTF_8),
                new PrintStream(err, true, StandardCharsets.UTF_8),
                style,
                Style.PLAIN,
                false);
        String[] texts = new String[arguments.length];
        for (int i = 0; i < texts.length; i++) {
            texts[i] = String.valueOf(arguments[i]);
        }
        int code = Main.run(terminal, List.of(), texts);
        return new CommandResult(code, out.toString(StandardCharsets.UTF_8), err.toString(StandardCharsets.UTF_8));
    }
}
