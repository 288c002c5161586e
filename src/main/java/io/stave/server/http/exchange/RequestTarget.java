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

/** What a request is about: the path, and the parameters behind it. Both are decoded once, into bytes. */
public final class RequestTarget {

    private static final int ESCAPE_LENGTH = 3;

    /** No request has so many. What comes behind them counts as one more, which is not known. */
    private static final int MOST_PARAMETERS = 32;

    private static final int LONGEST_SHOWN = 40;

    private static final Pattern WHOLE_ADDRESS = Pattern.compile("[a-zA-Z][\\w+.-]*://([^/?]*)(.*)", Pattern.DOTALL);

    private final @Nullable String host;
    private final String path;
    private final Map<String, String> parameters;

    /** A parameter that is there more than once, or null. */
    private final @Nullable String repeated;

    private RequestTarget(@Nullable String host, String path, String query) {
        this.host = host;
        this.path = path.isEmpty() ? "/" : path; // of the server as a whole
        Map<String, String> found = new TreeMap<>();
        String twice = null;
        for (String part : query.split("&", MOST_PARAMETERS)) {
            int equals = part.indexOf('=');
            String name = equals < 0 ? part : part.substring(0, equals);
            if (!part.isEmpty() && found.put(name, equals < 0 ? "" : part.substring(equals + 1)) != null) {
                twice = name;
            }
        }
        this.parameters = found;
        this.repeated = twice;
    }

    /** Takes apart what the first line of a request names. */
    public static RequestTarget of(String uri) {
        String host = null;
        String rest = uri;
        if (!uri.startsWith("/")) {
            // As proxies are asked: http://host/path. Otherwise it is an asterisk, for the server as a whole.
            Matcher whole = WHOLE_ADDRESS.matcher(uri);
            host = whole.matches() ? whole.group(1) : null;
            rest = whole.matches() ? whole.group(2) : "";
        }
        int question = rest.indexOf('?');
        return question < 0
                ? new RequestTarget(host, rest, "")
                : new RequestTarget(host, rest.substring(0, question), rest.substring(question + 1));
    }

    /** {@return the host that the request is for, which counts for more than its header; null if it names none} */
    @Nullable
    String host() {
        return host;
    }

    /** {@return the path as it was sent} */
    public String path() {
        return path;
    }

    /**
     * Refuses other parameters than these, and any that is there more than once: a {@code ttl} that is misspelt, or
     * that somebody else has added, must not go unnoticed.
     */
    public void allow(String... names) {
        if (!parameters.isEmpty()) {
            List<String> allowed = Arrays.asList(names);
            for (String name : parameters.keySet()) {
                if (!allowed.contains(name)) {
                    String shown = name.length() <= LONGEST_SHOWN ? name : name.substring(0, LONGEST_SHOWN) + "...";
                    throw HttpException.invalid("there is no parameter '" + shown + "' here, but "
                            + (names.length == 0 ? "none" : String.join(", ", allowed)));
                }
            }
            if (repeated != null) {
                throw HttpException.invalid("the parameter '" + repeated + "' is there more than once");
            }
        }
    }

    public boolean has(String name) {
        return parameters.containsKey(name);
    }

    /** {@return a parameter as text, or null if it is not there} */
    @Nullable
    public String text(String name) {
        byte[] bytes = bytes(name);
        return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
    }

    /** {@return a parameter's bytes, or null if it is not there} */
    public byte @Nullable [] bytes(String name) {
        String value = parameters.get(name);
        return value == null ? null : decode(value.replace('+', ' '));
    }

    /** {@return what a parameter means that is written in base64, with either alphabet; null if it is not there} */
    public byte @Nullable [] base64(String name) {
        String value = parameters.get(name);
        return value == null ? null : base64(name, new String(decode(value), StandardCharsets.ISO_8859_1));
    }

    /** Reads base64 with either alphabet, with padding or without. */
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
                            "after % come two hexadecimal digits in a URL, and %25 stands for % itself; there is '"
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
