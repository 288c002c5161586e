package io.stave.cli.common;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The option that makes keys relative to a key space. */
public final class SpaceOption {

    private static final Pattern AS_IN_TABLES = Pattern.compile("\\[(.+?)] (.+)");

    private byte[] prefix = {};

    @Spec(Spec.Target.MIXEE)
    private @Nullable CommandSpec command;

    @Option(
            names = "--space",
            paramLabel = "NAME",
            description = "Use the keys of this key space, as Stave.space(NAME) does.")
    void select(@Nullable String name) {
        if (name != null && (name.isEmpty() || name.indexOf(0) >= 0)) {
            throw new ParameterException(
                    Objects.requireNonNull(command).commandLine(),
                    "the name of a key space must not be empty or contain NUL");
        }
        prefix = name == null ? new byte[0] : (name + '\0').getBytes(UTF_8);
    }

    public boolean isSelected() {
        return prefix.length > 0;
    }

    /** Returns the key as it is stored. */
    public byte[] stored(byte[] key) {
        return ByteBuffer.allocate(prefix.length + key.length)
                .put(prefix)
                .put(key)
                .array();
    }

    /** Names a relative key that was not found, with advice if it seems to have been copied from a table. */
    public String describeMissing(byte[] key, ByteEncoding form) {
        String shown = form.show(key);
        if (isSelected()) {
            return "[" + new String(prefix, 0, prefix.length - 1, UTF_8) + "] " + shown;
        }
        Matcher copied = AS_IN_TABLES.matcher(shown);
        return copied.matches()
                ? shown + "\nfor a key space, pass --space='" + copied.group(1) + "' and '" + copied.group(2) + "'"
                : shown;
    }

    /** Returns a stored key of this space as the application sees it. */
    public byte[] relative(byte[] stored) {
        return Arrays.copyOfRange(stored, prefix.length, stored.length);
    }
}
