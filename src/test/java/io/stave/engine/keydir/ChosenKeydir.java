package io.stave.engine.keydir;

import io.stave.Options;
import io.stave.engine.keydir.chronicle.ChronicleKeydirFactory;

/**
 * Selects the keydir implementation under test: the compact one, or the one named by {@code -Dstave.test.keydir}.
 * Contract tests are written once and run for each implementation.
 */
public final class ChosenKeydir {

    public static final io.stave.Keydir KIND =
            io.stave.Keydir.valueOf(System.getProperty("stave.test.keydir", io.stave.Keydir.COMPACT.name()));

    private ChosenKeydir() {}

    public static boolean isCompact() {
        return KIND == io.stave.Keydir.COMPACT;
    }

    /** Returns the options with this keydir selected. */
    public static Options in(Options options) {
        return options.keydir(KIND);
    }

    static KeyDirectory empty(HeapMemory memory) {
        return isCompact() ? new CompactKeydir(memory) : filler(memory).finish();
    }

    static KeydirFiller<?> filler(HeapMemory memory) {
        return isCompact() ? new CompactFiller(memory) : chronicle(memory).filler();
    }

    private static ChronicleKeydirFactory chronicle(HeapMemory memory) {
        return new ChronicleKeydirFactory(memory::retire);
    }
}
