package io.stave.cli.terminal;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** What a standard stream is connected to. The JDK tells only whether both input and output are terminals. */
enum StreamKind {
    TERMINAL,
    /** A pipe or a socket, whose reader may exit. */
    PIPE,
    /** Closed at startup, so that the JVM has reused the descriptor for one of its own files. */
    CLOSED,
    OTHER,
    /** The system does not tell. */
    UNKNOWN;

    // The file types of stat(2), which are the same on Linux, macOS and the BSDs.
    private static final int TYPE_MASK = 0xF000;
    private static final int FIFO = 0x1000;
    private static final int CHARACTER_DEVICE = 0x2000;
    private static final int SOCKET = 0xC000;

    static StreamKind of(int descriptor) {
        return of(Path.of("/proc/self/fd/" + descriptor), Path.of("/dev/fd/" + descriptor));
    }

    /** Reads the descriptor's link, which only Linux has, or else the attributes of its file. */
    static StreamKind of(Path link, Path file) {
        try {
            return ofName(Files.readSymbolicLink(link).toString());
        } catch (IOException | UnsupportedOperationException e) {
            return ofAttributes(file);
        }
    }

    private static StreamKind ofName(String target) {
        if (target.startsWith("/dev/pts/") || target.startsWith("/dev/tty") || target.equals("/dev/console")) {
            return TERMINAL;
        }
        if (target.startsWith("pipe:") || target.startsWith("socket:")) {
            return PIPE;
        }
        return target.startsWith(System.getProperty("java.home")) || target.endsWith(".jsa") ? CLOSED : OTHER;
    }

    private static StreamKind ofAttributes(Path file) {
        try {
            return switch ((int) Files.getAttribute(file, "unix:mode") & TYPE_MASK) {
                case FIFO, SOCKET -> PIPE;
                case CHARACTER_DEVICE -> device(file).equals(device(Path.of("/dev/null"))) ? OTHER : TERMINAL;
                default -> OTHER;
            };
        } catch (IOException | UnsupportedOperationException e) {
            return UNKNOWN;
        }
    }

    private static Object device(Path file) throws IOException {
        return Files.getAttribute(file, "unix:rdev");
    }
}
