package io.stave.server.migrate;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A server URL: {@code scheme://user:password@host:port/path}. Unlike {@link java.net.URI}, it accepts underscores in
 * host names, which container names often have.
 */
record ServerUrl(
        boolean tls, @Nullable String user, @Nullable String password, String host, int port, String path) {

    private static final int MAX_PORT = 65_535;

    private static final Pattern SYNTAX =
            Pattern.compile("(?<scheme>[a-z]+)://((?<user>[^:@/]*)(:(?<password>[^@/]*))?@)?"
                    + "(?<host>\\[[0-9a-fA-F:.%]+]|[^:@/\\[\\]?]*)(:(?<port>\\d{1,5}))?(/(?<path>[^?]*))?(\\?.*)?");

    /**
     * Parses a URL.
     *
     * @param plain the scheme without TLS; a trailing "s" selects TLS
     * @param usualPort the default port
     * @param example a valid URL for the error message
     */
    static ServerUrl of(String text, String plain, int usualPort, String example) {
        Matcher matcher = SYNTAX.matcher(text);
        if (matcher.matches() && matcher.group("scheme").matches(plain + "s?")) {
            int port = matcher.group("port") == null ? usualPort : Integer.parseInt(matcher.group("port"));
            if (port > MAX_PORT) {
                throw new CommandException(ExitCode.USAGE, "the port must be at most " + MAX_PORT + ", not " + port);
            }
            String host = matcher.group("host");
            return new ServerUrl(
                    !matcher.group("scheme").equals(plain),
                    decoded(matcher.group("user")),
                    decoded(matcher.group("password")),
                    host.isEmpty() ? "127.0.0.1" : host,
                    port,
                    matcher.group("path") == null ? "" : matcher.group("path"));
        }
        // Do not echo the URL: it may contain a password.
        throw new CommandException(
                ExitCode.USAGE,
                "expected an address like " + example + "; write @, / and : in a password as %40, %2F and %3A");
    }

    private static @Nullable String decoded(@Nullable String text) {
        return text == null || text.isEmpty()
                ? null
                : URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
    }

    /** Returns only host and port, so that it is safe in messages. */
    @Override
    public String toString() {
        return host + ":" + port;
    }
}
