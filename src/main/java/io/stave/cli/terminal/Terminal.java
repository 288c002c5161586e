package io.stave.cli.terminal;

import java.io.Console;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/**
 * A command's output streams and their capabilities.
 *
 * @param out results only
 * @param err progress and errors
 * @param outStyle the style of {@code out}; coloured only on a terminal
 * @param errStyle the style of {@code err}
 * @param live whether lines on {@code err} can be redrawn
 * @param interactive whether {@code out} is a terminal, and so should get human-readable output
 */
public record Terminal(
        PrintStream out, PrintStream err, Style outStyle, Style errStyle, boolean live, boolean interactive) {

    private static final int IN = 0;
    private static final int OUT = 1;
    private static final int ERR = 2;

    /** Creates a terminal whose {@code out} is not interactive. */
    public Terminal(PrintStream out, PrintStream err, Style outStyle, Style errStyle, boolean live) {
        this(out, err, outStyle, errStyle, live, false);
    }

    /**
     * Returns {@code out} as a byte stream for bulk data that is useless if truncated. A broken pipe aborts the
     * command. Closing the stream only flushes it.
     */
    public OutputStream bytesOut() {
        return new FilterOutputStream(out) {
            @Override
            public void write(byte[] bytes, int offset, int length) {
                Terminal.this.out.write(bytes, offset, length);
                if (Terminal.this.out.checkError()) {
                    throw new OutputException();
                }
            }

            @Override
            public void close() throws IOException {
                flush();
            }
        };
    }

    /** Returns the standard streams of this process. */
    public static Terminal ofThisProcess() {
        StreamKind kind = StreamKind.of(OUT);
        boolean unread = kind == StreamKind.PIPE || kind == StreamKind.CLOSED;
        // Not System.out, which swallows write errors.
        OutputStream out = new StandardOutput(new FileOutputStream(FileDescriptor.out), unread);
        return of(System.getenv(), isTerminal(kind), isTerminal(StreamKind.of(ERR)), nativeCharset(), out, System.err);
    }

    /**
     * Returns standard input.
     *
     * @throws IOException if it was closed at startup, in which case the JVM has reused the descriptor for one of its
     *     own files
     */
    public static InputStream in() throws IOException {
        if (StreamKind.of(IN) == StreamKind.CLOSED) {
            throw new IOException("standard input is closed");
        }
        return System.in;
    }

    /**
     * Chooses the output styles.
     *
     * @param environment a non-empty {@code NO_COLOR} or {@code TERM=dumb} disables colour
     * @param outIsTerminal whether {@code out} is a terminal rather than a file or pipe
     * @param errIsTerminal whether {@code err} is a terminal
     * @param charset the locale's charset, used only to choose glyphs. Text is always written as UTF-8, so that no
     *     character turns into a question mark
     */
    static Terminal of(
            Map<String, String> environment,
            boolean outIsTerminal,
            boolean errIsTerminal,
            Charset charset,
            OutputStream out,
            OutputStream err) {
        boolean capable = !"dumb".equals(environment.get("TERM"));
        boolean colour = capable && environment.getOrDefault("NO_COLOR", "").isEmpty();
        // Without a locale the JVM assumes ASCII, but practically every terminal uses UTF-8.
        boolean unicode = charset.equals(StandardCharsets.US_ASCII)
                || charset.newEncoder().canEncode(Style.ALL_GLYPHS);
        return new Terminal(
                new PrintStream(out, true, StandardCharsets.UTF_8),
                new PrintStream(err, true, StandardCharsets.UTF_8),
                new Style(colour && outIsTerminal, unicode),
                new Style(colour && errIsTerminal, unicode),
                capable && errIsTerminal,
                outIsTerminal);
    }

    private static boolean isTerminal(StreamKind kind) {
        return kind == StreamKind.UNKNOWN ? consoleIsTerminal() : kind == StreamKind.TERMINAL;
    }

    @SuppressWarnings("SystemConsoleNull") // null is possible, and isTerminal covers JDK 22 and later
    private static boolean consoleIsTerminal() {
        Console console = System.console();
        if (console == null) {
            return false;
        }
        try {
            return (boolean) Console.class.getMethod("isTerminal").invoke(console);
        } catch (NoSuchMethodException e) {
            return true; // before JDK 22, a console exists only on a terminal
        } catch (ReflectiveOperationException e) {
            return false;
        }
    }

    private static Charset nativeCharset() {
        String name = System.getProperty("stdout.encoding", System.getProperty("native.encoding", "UTF-8"));
        return Charset.isSupported(name) ? Charset.forName(name) : StandardCharsets.UTF_8;
    }
}
