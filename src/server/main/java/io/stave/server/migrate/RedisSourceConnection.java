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
 * A minimal pipelining client for the Redis server being imported. A reply is a {@link Long}, a string, a byte array, a
 * list, null, or a {@link ErrorReply}.
 */
final class RedisSourceConnection implements AutoCloseable {

    private static final int CONNECT_TIMEOUT_MILLIS = 10_000;
    private static final int READ_TIMEOUT_MILLIS = 120_000;
    private static final int BUFFER_BYTES = 1 << 16;

    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;

    /** An error reply from Redis. */
    record ErrorReply(String message) {}

    private RedisSourceConnection(Socket socket) throws IOException {
        this.socket = socket;
        this.in = new BufferedInputStream(socket.getInputStream(), BUFFER_BYTES);
        this.out = new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES);
    }

    /** Connects, and authenticates if there is a password. */
    @SuppressWarnings("resource") // the TLS socket closes the socket that it wraps
    static RedisSourceConnection open(ServerUrl address, @Nullable String password, SSLSocketFactory tls)
            throws IOException {
        Socket socket = new Socket();
        try {
            String host = address.host().replaceAll("[\\[\\]]", "");
            try {
                socket.connect(new InetSocketAddress(host, address.port()), CONNECT_TIMEOUT_MILLIS);
            } catch (IOException e) {
                throw new IOException("cannot connect to Redis at " + address + " (" + ServerClient.reason(e) + ")", e);
            }
            socket.setTcpNoDelay(true);
            if (address.tls()) {
                SSLSocket secure = (SSLSocket) tls.createSocket(socket, host, address.port(), true);
                socket = secure;
                handshake(secure, address);
            }
            socket.setSoTimeout(READ_TIMEOUT_MILLIS);
            RedisSourceConnection connection = new RedisSourceConnection(socket);
            if (password != null) {
                Object unused = address.user() == null
                        ? connection.call("AUTH", password)
                        : connection.call("AUTH", address.user(), password);
            }
            connection.probe(address);
            return connection;
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    /** Performs the TLS handshake. A plaintext server may stay silent or send something else. */
    private static void handshake(SSLSocket socket, ServerUrl address) throws IOException {
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS"); // verify the host name
        socket.setSSLParameters(parameters);
        socket.setSoTimeout(CONNECT_TIMEOUT_MILLIS);
        try {
            socket.startHandshake();
        } catch (SSLHandshakeException e) {
            throw e; // the server speaks TLS, and the message explains the failure
        } catch (SSLException | SocketTimeoutException e) {
            throw new IOException(address + " does not speak TLS; for plaintext, start the address with redis://", e);
        }
    }

    /**
     * Sends one command that any reader may run. A server that requires a password or denies access reports it here; it
     * might close the connection if sent a pipeline.
     */
    private void probe(ServerUrl address) throws IOException {
        try {
            Object unused = call("SCAN", "0");
        } catch (SocketTimeoutException e) {
            throw e;
        } catch (IOException e) {
            throw address.tls()
                    ? e
                    : new IOException(
                            address + " does not respond like Redis (" + ServerClient.reason(e)
                                    + "); if it uses TLS, start the address with rediss://",
                            e);
        }
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    /** Buffers a command. It is flushed no later than the next read. */
    void send(byte[]... words) throws IOException {
        out.write(bytes("*" + words.length + "\r\n"));
        for (byte[] word : words) {
            out.write(bytes("$" + word.length + "\r\n"));
            out.write(word);
            out.write('\r');
            out.write('\n');
        }
    }

    /** Sends a command and returns its reply. Throws on an error reply. */
    @Nullable
    Object call(String... words) throws IOException {
        byte[][] all = new byte[words.length][];
        for (int i = 0; i < words.length; i++) {
            all[i] = bytes(words[i]);
        }
        send(all);
        return requireSuccess(reply());
    }

    /** Throws if the reply is an error. */
    static @Nullable Object requireSuccess(@Nullable Object reply) {
        if (reply instanceof ErrorReply refusal) {
            boolean isStranger = refusal.message().startsWith("NOAUTH");
            throw new CommandException(
                    ExitCode.FAILED,
                    "Redis replied: " + Text.safe(refusal.message())
                            + (isStranger ? " Put the password into the variable REDISCLI_AUTH" : ""));
        }
        return reply;
    }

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
                return new ErrorReply(rest);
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
            default -> throw new IOException("this is not Redis: it replied with '" + Text.safe(line) + "'");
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
     * Reads an {@code HSCAN} reply.
     *
     * @return the next cursor, or null if the key is no longer a hash
     */
    @Nullable
    String fields(HashFields into) throws IOException {
        out.flush();
        String line = line();
        if (line.startsWith("-WRONGTYPE")) {
            return null;
        }
        if (!line.equals("*2")) {
            Object unused = requireSuccess(new ErrorReply(line.substring(1)));
        }
        String cursor = new String((byte[]) Objects.requireNonNull(reply()), StandardCharsets.US_ASCII);
        for (int left = Integer.parseInt(line().substring(1)); left > 0; left -= 2) {
            byte[] name = text(into);
            into.add(name, text(into), HashFields.NEVER);
        }
        return cursor;
    }

    /** Reads a field name or value, or skips it if the hash is already too large. */
    private byte @Nullable [] text(HashFields into) throws IOException {
        int length = Integer.parseInt(line().substring(1));
        byte[] text = null;
        if (into.accepts(length)) {
            text = value(in.readNBytes(length), length);
        } else {
            in.skipNBytes(length);
            endOfValue();
        }
        return text;
    }

    /** Consumes a value as a stream. */
    interface Reader {
        void read(long length, InputStream value) throws IOException;
    }

    /** Streams a bulk reply. Returns false if the key is missing or not a string. */
    boolean value(Reader reader) throws IOException {
        out.flush();
        String line = line();
        if (line.equals("$-1") || line.startsWith("-WRONGTYPE")) {
            return false;
        }
        if (!line.startsWith("$")) {
            Object unused = requireSuccess(new ErrorReply(line.substring(1)));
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

    /** A stream over one value. */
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
        public int read(byte[] to, int offset, int max) throws IOException {
            if (left == 0) {
                return -1;
            }
            int count = in.read(to, offset, (int) Math.min(max, left));
            if (count < 0) {
                throw new EOFException("Redis has closed the connection");
            }
            left -= count;
            return count;
        }
    }

    /** Reads a non-empty line. */
    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("Redis has closed the connection");
            }
            if (next != '\r') {
                line.append((char) next);
            }
            if (line.length() > BUFFER_BYTES) {
                throw new IOException("this is not Redis: its reply line is too long");
            }
        }
        if (line.isEmpty()) {
            throw new IOException("this is not Redis: it replied with an empty line");
        }
        return line.toString();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
