package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;

/** Compares the examples in a format document with the bytes that the code writes. */
public final class PageExample {

    private static final int LINE = 16;

    // The columns of a line that hold its bytes.
    private static final int HEX_FROM = 10;
    private static final int HEX_TO = 50;

    private PageExample() {}

    /**
     * Asserts that the block after {@code <!-- example: NAME -->} in {@code page} is the {@code xxd} dump of
     * {@code bytes}.
     */
    public static void assertShown(Path page, String name, byte[] bytes) throws IOException {
        assertEquals(dump(bytes), block(page, name), () -> page + " should show\n" + dump(bytes));
    }

    /** Fails unless the page contains {@code text}. */
    public static void assertContainsText(Path page, String text) throws IOException {
        assertTrue(Files.readString(page).contains(text), () -> page + " should say: " + text);
    }

    /** Returns the bytes of the dump after {@code <!-- example: NAME -->} in {@code page}. */
    public static byte[] bytes(Path page, String name) throws IOException {
        StringBuilder hex = new StringBuilder();
        block(page, name).lines().forEach(line -> hex.append(line, HEX_FROM, HEX_TO));
        return HexFormat.of().parseHex(hex.toString().replace(" ", ""));
    }

    private static String block(Path page, String name) throws IOException {
        String text = Files.readString(page);
        String marker = "<!-- example: " + name + " -->";
        int at = text.indexOf(marker);
        assertTrue(at >= 0, page + " has no " + marker);
        int from = text.indexOf('\n', text.indexOf("```", at)) + 1;
        return text.substring(from, text.indexOf("```", from));
    }

    /** Returns what {@code xxd} prints. */
    public static String dump(byte[] bytes) {
        StringBuilder dump = new StringBuilder();
        for (int at = 0; at < bytes.length; at += LINE) {
            int n = Math.min(LINE, bytes.length - at);
            StringBuilder hex = new StringBuilder();
            StringBuilder text = new StringBuilder();
            for (int i = at; i < at + n; i++) {
                hex.append(HexFormat.of().toHexDigits(bytes[i])).append((i - at) % 2 == 1 ? " " : "");
                text.append(bytes[i] >= ' ' && bytes[i] < 0x7F ? (char) bytes[i] : '.');
            }
            dump.append(String.format("%08x: %-40s %s%n", at, hex, text).replace("\r\n", "\n"));
        }
        return dump.toString();
    }
}
