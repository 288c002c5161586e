package io.stave.cli.common;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The option that makes keys relative to a key space. */
public final class SpaceOption {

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

    /** Returns the name of the key space, which must be selected. */
    public String name() {
        return new String(prefix, 0, prefix.length - 1, UTF_8);
    }

    /** Whether a stored key is in this space. Without the option, every key is. */
    public boolean contains(byte[] stored) {
        return stored.length >= prefix.length && Arrays.equals(stored, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** Returns a stored key of this space as the application sees it. */
    public byte[] relative(byte[] stored) {
        return Arrays.copyOfRange(stored, prefix.length, stored.length);
    }
}
