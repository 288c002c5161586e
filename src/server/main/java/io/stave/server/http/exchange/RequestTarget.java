package io.stave.server.http.exchange;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The path and query parameters of a request. Both are percent-decoded exactly once, into bytes. */
public final class RequestTarget {

    private static final int ESCAPE_LENGTH = 3;

    /** More than any valid request has. The remainder counts as one unknown parameter. */
    private static final int MAX_PARAMETERS = 32;

    private static final int MAX_DISPLAY_LENGTH = 40;

    private static final Pattern ABSOLUTE_URI = Pattern.compile("[a-zA-Z][\\w+.-]*://([^/?]*)(.*)", Pattern.DOTALL);

    private final @Nullable String host;
    private final String path;
    private final Map<String, String> parameters;

    /** The name of a duplicated parameter, or null. */
    private final @Nullable String repeated;

    private RequestTarget(@Nullable String host, String path, String query) {
        this.host = host;
        this.path = path.isEmpty() ? "/" : path; // refers to the whole server
        Map<String, String> found = new TreeMap<>();
        String twice = null;
        for (String part : query.split("&", MAX_PARAMETERS)) {
            int equals = part.indexOf('=');
            String name = equals < 0 ? part : part.substring(0, equals);
            if (!part.isEmpty() && found.put(name, equals < 0 ? "" : part.substring(equals + 1)) != null) {
                twice = name;
            }
        }
        this.parameters = found;
        this.repeated = twice;
    }

    /** Parses the target of a request line. */
    public static RequestTarget of(String uri) {
        String host = null;
        String rest = uri;
        if (!uri.startsWith("/")) {
            // Absolute form, as sent to proxies: http://host/path. Anything else is "*", the whole server.
            Matcher whole = ABSOLUTE_URI.matcher(uri);
            host = whole.matches() ? whole.group(1) : null;
            rest = whole.matches() ? whole.group(2) : "";
        }
        int question = rest.indexOf('?');
        return question < 0
                ? new RequestTarget(host, rest, "")
                : new RequestTarget(host, rest.substring(0, question), rest.substring(question + 1));
    }

    /** {@return the host in the request target, which overrides the Host header, or null} */
    @Nullable
    String host() {
        return host;
    }

    /** {@return the undecoded path} */
    public String path() {
        return path;
    }

    /** Rejects unknown and duplicate parameters, so that a misspelled or injected {@code ttl} does not go unnoticed. */
    public void allow(String... names) {
        if (!parameters.isEmpty()) {
            List<String> allowed = Arrays.asList(names);
            for (String name : parameters.keySet()) {
                if (!allowed.contains(name)) {
                    String shown =
                            name.length() <= MAX_DISPLAY_LENGTH ? name : name.substring(0, MAX_DISPLAY_LENGTH) + "...";
                    throw HttpException.invalid("unknown parameter '" + shown + "'; allowed: "
                            + (names.length == 0 ? "none" : String.join(", ", allowed)));
                }
            }
            if (repeated != null) {
                throw HttpException.invalid("the parameter '" + repeated + "' is given more than once");
            }
        }
    }

    public boolean has(String name) {
        return parameters.containsKey(name);
    }

    /** {@return the parameter as text, or null if absent} */
    @Nullable
    public String text(String name) {
        byte[] bytes = bytes(name);
        return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
    }

    /** {@return the parameter as bytes, or null if absent} */
    public byte @Nullable [] bytes(String name) {
        String value = parameters.get(name);
        return value == null ? null : decode(value.replace('+', ' '));
    }

    /** {@return the parameter decoded from standard or URL-safe base64, or null if absent} */
    public byte @Nullable [] base64(String name) {
        String value = parameters.get(name);
        return value == null ? null : base64(name, new String(decode(value), StandardCharsets.ISO_8859_1));
    }

    /** Decodes standard or URL-safe base64, with or without padding. */
    public static byte[] base64(String name, String text) {
        try {
            return Base64.getUrlDecoder().decode(text.replace('+', '-').replace('/', '_'));
        } catch (IllegalArgumentException e) {
            throw HttpException.invalid("'" + name + "' is not base64: " + e.getMessage());
        }
    }

    /** Decodes {@code %41} to {@code A}. */
    public static byte[] decode(String text) {
        if (text.indexOf('%') < 0) {
            return text.getBytes(StandardCharsets.ISO_8859_1);
        }
        byte[] bytes = new byte[text.length()];
        int length = 0;
        for (int i = 0; i < text.length(); i++) {
            char character = text.charAt(i);
            if (character == '%') {
                int high = i + 1 < text.length() ? Character.digit(text.charAt(i + 1), 16) : -1;
                int low = i + 2 < text.length() ? Character.digit(text.charAt(i + 2), 16) : -1;
                if (high < 0 || low < 0) {
                    throw HttpException.invalid(
                            "% in a URL must be followed by two hexadecimal digits (write %25 for % itself), found '"
                                    + text.substring(i, Math.min(i + ESCAPE_LENGTH, text.length())) + "'");
                }
                bytes[length++] = (byte) (high << 4 | low);
                i += 2;
            } else {
                bytes[length++] = (byte) character;
            }
        }
        return Arrays.copyOf(bytes, length);
    }
}
