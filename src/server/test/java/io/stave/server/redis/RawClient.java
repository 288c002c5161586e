package io.stave.server.redis;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.StringJoiner;

/**
 * A minimal RESP client. Replies are rendered as text: {@code +OK}, {@code -ERR …}, {@code :1}, {@code nil}, {@code [a,
 * b]}, {@code {a=1}}, {@code >[message, a, b]}. Bulk strings are returned unchanged.
 */
public final class RawClient implements AutoCloseable {

    private static final int TIMEOUT_MILLIS = 60_000;

    private final Socket socket;
    private final InputStream in;

    public RawClient(int port) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        in = new BufferedInputStream(socket.getInputStream());
    }

    public static byte[] command(Object... words) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.writeBytes(ascii("*" + words.length + "\r\n"));
        for (Object word : words) {
            byte[] text = word instanceof byte[] given ? given : ascii(word.toString());
            bytes.writeBytes(ascii("$" + text.length + "\r\n"));
            bytes.writeBytes(text);
            bytes.writeBytes(ascii("\r\n"));
        }
        return bytes.toByteArray();
    }

    public static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    public String call(Object... words) throws IOException {
        send(command(words));
        return read();
    }

    public void send(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
    }

    void endSending() throws IOException {
        socket.shutdownOutput();
    }

    /**
     * Runs lines like {@code GET a => 1}. A trailing star matches any suffix of the reply, and {@code :~100} matches a
     * TTL in seconds that may have decreased since.
     */
    public void assertReplies(String script) throws IOException {
        for (String line : script.strip().split("\n")) {
            String[] parts = line.strip().split(" => ?", 2);
            String reply = call((Object[]) parts[0].split(" "));
            String expected = parts[1];
            if (expected.startsWith(":~")) {
                long max = Long.parseLong(expected.substring(2));
                long left = Long.parseLong(reply.substring(1));
                expected = left <= max && left > max / 2 ? reply : expected;
            } else if (expected.endsWith("*")) {
                expected = expected.substring(0, expected.length() - 1);
                reply = reply.substring(0, Math.min(reply.length(), expected.length()));
            }
            assertEquals(expected, reply, parts[0]);
        }
    }

    private String line() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int character = in.read(); character != '\r'; character = in.read()) {
            if (character < 0) {
                throw new EOFException();
            }
            line.write(character);
        }
        assertEquals('\n', in.read());
        return line.toString(StandardCharsets.ISO_8859_1);
    }

    /** Reads the next reply. */
    public String read() throws IOException {
        String line = line();
        return switch (line.charAt(0)) {
            case '$', '=' -> bulk(Integer.parseInt(line.substring(1)));
            case '*', '~' -> array(Integer.parseInt(line.substring(1)));
            case '>' -> ">" + array(Integer.parseInt(line.substring(1)));
            case '%' -> map(Integer.parseInt(line.substring(1)));
            case '_' -> "nil3";
            default -> line;
        };
    }

    private String bulk(int length) throws IOException {
        if (length < 0) {
            return "nil";
        }
        byte[] text = in.readNBytes(length + 2);
        assertEquals(length + 2, text.length);
        assertEquals('\n', text[length + 1]);
        return new String(text, 0, length, StandardCharsets.ISO_8859_1);
    }

    private String array(int size) throws IOException {
        if (size < 0) {
            return "nil[]";
        }
        StringJoiner items = new StringJoiner(", ", "[", "]");
        for (int i = 0; i < size; i++) {
            items.add(read());
        }
        return items.toString();
    }

    private String map(int size) throws IOException {
        StringJoiner items = new StringJoiner(", ", "{", "}");
        for (int i = 0; i < size; i++) {
            items.add(read() + "=" + read());
        }
        return items.toString();
    }

    /** {@return whether the server has closed the connection; blocks until it does or sends data} */
    boolean isClosed() throws IOException {
        try {
            return in.read() < 0;
        } catch (java.net.SocketException e) {
            return true; // the server closed it with unread input
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
