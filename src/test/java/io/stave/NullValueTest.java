package io.stave;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a null value is an error, although some maps treat it as a removal. A null literal does not compile, and a
 * null variable is rejected with the parameter's name.
 */
class NullValueTest {

    private static final byte[] KEY = {1};

    @TempDir
    Path directory;

    @Test
    void nullValueIsRejectedWithHintToUseDelete() {
        byte @Nullable [] none = null;
        try (Stave store = Stave.open(directory)) {
            for (Executable put : List.<Executable>of(
                    () -> store.put(KEY, none),
                    () -> store.put(KEY, (InputStream) null),
                    () -> store.putAsync(KEY, none),
                    () -> store.compareAndSet(KEY, 0, none),
                    () -> store.putIfAbsentAsync(KEY, none),
                    () -> new Batch().put(KEY, none))) {
                assertEquals(
                        "value must not be null; use delete to remove a key",
                        assertThrows(NullPointerException.class, put).getMessage());
            }
        }
    }
}
