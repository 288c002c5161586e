package io.stave.server.migrate;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Text;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * A connection to a running Redis: sends commands, any number at a time, and reads their replies one by one. A reply is
 * a {@link Long}, a text, a byte array, a list, null, or a {@link Refusal}.
 */
final class RedisConnection implements AutoCloseable {

    private static final int CONNECT_MILLIS = 10_000;
    private static final int ANSWER_MILLIS = 120_000;
    private static final int BUFFER = 1 << 16;

    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;

    /** An error that Redis has answered. */
    record Refusal(String message) {}

    private RedisConnection(Socket socket) throws IOException {
        this.socket = socket;
        this.in = new BufferedInputStream(socket.getInputStream(), BUFFER);
        this.out = new BufferedOutputStream(socket.getOutputStream(), BUFFER);
    }

    /** Connects, and names the password if there is one. */
    @SuppressWarnings("resource") // a socket in a socket, which closes it
    static RedisConnection open(Address address, @Nullable String password, SSLSocketFactory tls) throws IOException {
        Socket socket = new Socket();
        try {
            String host = address.host().replaceAll("[\\[\\]]", "");
            try {
                socket.connect(new InetSocketAddress(host, address.port()), CONNECT_MILLIS);
            } catch (IOException e) {
                throw new IOException("no Redis answers at " + address + " (" + ServerClient.reason(e) + ")", e);
            }
            socket.setTcpNoDelay(true);
            if (address.tls()) {
                SSLSocket secure = (SSLSocket) tls.createSocket(socket, host, address.port(), true);
                socket = secure;
                agree(secure, address);
            }
            socket.setSoTimeout(ANSWER_MILLIS);
            RedisConnection connection = new RedisConnection(socket);
            if (password != null) {
                Object unused = address.user() == null
                        ? connection.ask("AUTH", password)
                        : connection.ask("AUTH", address.user(), password);
            }
            connection.greet(address);
            return connection;
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    /** Begins with TLS. A server without it may say nothing at all, or something else. */
    private static void agree(SSLSocket socket, Address address) throws IOException {
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS"); // the certificate has to be of this host
        socket.setSSLParameters(parameters);
        socket.setSoTimeout(CONNECT_MILLIS);
        try {
            socket.startHandshake();
        } catch (SSLHandshakeException e) {
            throw e; // it has TLS, and says what is wrong
        } catch (SSLException | SocketTimeoutException e) {
            throw new IOException(
                    address + " does not answer with TLS; without it the address begins with redis://", e);
        }
    }

    /**
     * Asks for something that whoever reads keys may do. A server that wants a password, or lets nobody in, says so
     * now, and may close the connection if it is asked for more.
     */
    private void greet(Address address) throws IOException {
        try {
            Object unused = ask("SCAN", "0");
        } catch (SocketTimeoutException e) {
            throw e;
        } catch (IOException e) {
            throw address.tls()
                    ? e
                    : new IOException(
                            address + " does not answer as Redis does (" + ServerClient.reason(e)
                                    + "); if it has TLS, the address begins with rediss://",
                            e);
        }
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    /** Sends a command, at the latest when a reply is read. */
    void send(byte[]... words) throws IOException {
        out.write(bytes("*" + words.length + "\r\n"));
        for (byte[] word : words) {
            out.write(bytes("$" + word.length + "\r\n"));
            out.write(word);
            out.write('\r');
            out.write('\n');
        }
    }

    /** Sends a command that has to succeed, and returns its reply. */
    @Nullable
    Object ask(String... words) throws IOException {
        byte[][] all = new byte[words.length][];
        for (int i = 0; i < words.length; i++) {
            all[i] = bytes(words[i]);
        }
        send(all);
        return accepted(reply());
    }

    /** Fails if a reply is an error. */
    static @Nullable Object accepted(@Nullable Object reply) {
        if (reply instanceof Refusal refusal) {
            boolean isStranger = refusal.message().startsWith("NOAUTH");
            throw new CommandException(
                    ExitCode.FAILED,
                    "Redis answers: " + Text.safe(refusal.message())
                            + (isStranger ? " Put the password into the variable REDISCLI_AUTH" : ""));
        }
        return reply;
    }

    /** Reads the next reply. */
    @Nullable
    Object reply() throws IOException {
        out.flush();
        String line = line();
        String rest = line.substring(1);
        switch (line.charAt(0)) {
            case '+' -> {
                return rest;
            }
            case '-' -> {
                return new Refusal(rest);
            }
            case ':' -> {
                return Long.valueOf(rest);
            }
            case '$' -> {
                int length = Integer.parseInt(rest);
                return length < 0 ? null : value(in.readNBytes(length), length);
            }
            case '*' -> {
                List<@Nullable Object> list = new ArrayList<>();
                for (int left = Integer.parseInt(rest); left > 0; left--) {
                    list.add(reply());
                }
                return list;
            }
            default -> throw new IOException("this is no Redis: it answers with '" + Text.safe(line) + "'");
        }
    }

    private byte[] value(byte[] bytes, int length) throws IOException {
        if (bytes.length < length) {
            throw new EOFException("Redis has closed the connection");
        }
        endOfValue();
        return bytes;
    }

    /**
     * Reads what {@code HSCAN} answers: some fields, and where to go on.
     *
     * @return the next cursor; null if the key has no hash any more
     */
    @Nullable
    String fields(HashFields into) throws IOException {
        out.flush();
        String line = line();
        if (line.startsWith("-WRONGTYPE")) {
            return null;
        }
        if (!line.equals("*2")) {
            Object unused = accepted(new Refusal(line.substring(1)));
        }
        String cursor = new String((byte[]) Objects.requireNonNull(reply()), StandardCharsets.US_ASCII);
        for (int left = Integer.parseInt(line().substring(1)); left > 0; left -= 2) {
            byte[] name = text(into);
            into.add(name, text(into), HashFields.NEVER);
        }
        return cursor;
    }

    /** Reads a name or value, and passes over it if it is of no use. */
    private byte @Nullable [] text(HashFields into) throws IOException {
        int length = Integer.parseInt(line().substring(1));
        byte[] text = null;
        if (into.takes(length)) {
            text = value(in.readNBytes(length), length);
        } else {
            in.skipNBytes(length);
            endOfValue();
        }
        return text;
    }

    /** Takes a value, without holding it in memory. */
    interface Reader {
        void read(long length, InputStream value) throws IOException;
    }

    /** Reads a reply that is a value; returns false if there is none, or no string. */
    boolean value(Reader reader) throws IOException {
        out.flush();
        String line = line();
        if (line.equals("$-1") || line.startsWith("-WRONGTYPE")) {
            return false;
        }
        if (!line.startsWith("$")) {
            Object unused = accepted(new Refusal(line.substring(1)));
        }
        long length = Long.parseLong(line.substring(1));
        Limited value = new Limited(length);
        reader.read(length, value);
        in.skipNBytes(value.left);
        endOfValue();
        return true;
    }

    private void endOfValue() throws IOException {
        in.skipNBytes(2);
    }

    /** The bytes of one value. */
    private final class Limited extends InputStream {
        private long left;

        Limited(long length) {
            left = length;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] to, int offset, int most) throws IOException {
            if (left == 0) {
                return -1;
            }
            int count = in.read(to, offset, (int) Math.min(most, left));
            if (count < 0) {
                throw new EOFException("Redis has closed the connection");
            }
            left -= count;
            return count;
        }
    }

    /** Reads to the end of a line, of which there is at least one character. */
    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("Redis has closed the connection");
            }
            if (next != '\r') {
                line.append((char) next);
            }
            if (line.length() > BUFFER) {
                throw new IOException("this is no Redis: its answer has no end");
            }
        }
        if (line.isEmpty()) {
            throw new IOException("this is no Redis: it answers with an empty line");
        }
        return line.toString();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
