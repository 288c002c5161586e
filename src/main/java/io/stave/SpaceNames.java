package io.stave;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Implements {@link ReadView#spaces()}. */
final class SpaceNames {

    private SpaceNames() {}

    static List<String> of(ReadView view) {
        List<String> names = new ArrayList<>();
        // The keys of a space end before its name followed by 1. For the empty name, that skips keys that begin with 0.
        for (String name = firstAfter(view, ""); name != null; name = firstAfter(view, name)) {
            names.add(name);
        }
        return names;
    }

    private static @Nullable String firstAfter(ReadView view, String previous) {
        try (Range.Cursor<byte[]> keys =
                view.range(Codec.STRING.encode(previous + '\1'), null).keys()) {
            for (byte[] key : keys) {
                String name = nameOf(key);
                if (name != null) {
                    return name;
                }
            }
            return null;
        }
    }

    /** Returns null if the key is in no space. */
    private static @Nullable String nameOf(byte[] key) {
        for (int i = 0; i < key.length; i++) {
            if (key[i] == 0) {
                String name = new String(key, 0, i, UTF_8);
                byte[] encoded = name.getBytes(UTF_8); // differs if the bytes are not UTF-8
                return Arrays.equals(encoded, 0, encoded.length, key, 0, i) ? name : null;
            }
        }
        return null;
    }
}
