package io.stave.server.service;

import io.stave.server.service.ServiceException.Reason;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/** A separate key space. It exists as soon as a key is put into it. */
public final class Namespace {

    /** The default namespace, which Redis clients know as database 0. */
    public static final Namespace DEFAULT = new Namespace("default", new byte[] {0});

    /** The maximum length of a name. */
    public static final int MAX_LENGTH = 64;

    private static final String DEFAULT_AS_NUMBER = "0";
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._-]{1," + MAX_LENGTH + "}");

    private final String name;
    private final byte[] prefix;

    private Namespace(String name, byte[] prefix) {
        this.name = name;
        this.prefix = prefix;
    }

    /**
     * Returns the namespace with this name.
     *
     * @throws ServiceException unless the name has 1 to 64 letters, digits or {@code . _ -}
     */
    public static Namespace of(String name) {
        if (name.equals(DEFAULT.name) || name.equals(DEFAULT_AS_NUMBER)) {
            return DEFAULT;
        }
        if (!NAME.matcher(name).matches()) {
            throw new ServiceException(
                    Reason.INVALID_NAMESPACE,
                    "a namespace must have 1 to 64 letters, digits, dots, hyphens or underscores");
        }
        byte[] characters = name.getBytes(StandardCharsets.US_ASCII);
        byte[] prefix = new byte[1 + characters.length];
        prefix[0] = (byte) characters.length;
        System.arraycopy(characters, 0, prefix, 1, characters.length);
        return new Namespace(name, prefix);
    }

    public String name() {
        return name;
    }

    /** The prefix of its stored keys: the name's length, then the name. A single 0 for the default namespace. */
    public byte[] prefix() {
        return prefix;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Namespace that && name.equals(that.name);
    }

    @Override
    public int hashCode() {
        return name.hashCode();
    }

    @Override
    public String toString() {
        return name;
    }
}
