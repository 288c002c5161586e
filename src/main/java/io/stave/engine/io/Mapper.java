package io.stave.engine.io;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;

/** The way in which the running version of Java maps files and frees the memory. */
interface Mapper {

    /** The best way this Java has. */
    Mapper BEST = WindowsFiles.IS_WINDOWS ? new UninterruptibleMapper(choose()) : choose();

    /**
     * Maps a part of a file. Read-only mappings are of the length the caller has checked; private ones may be longer
     * than the file, which then grows.
     *
     * @throws java.nio.channels.ClosedByInterruptException if the thread is interrupted, which also closes the channel
     */
    Mapping map(FileChannel channel, MapMode mode, long position, long length) throws IOException;

    private static Mapper choose() {
        if (Runtime.version().feature() >= 22) {
            try {
                return ArenaMapper.link();
            } catch (ReflectiveOperationException e) {
                return CleanerMapper.collected(); // the other way prints warnings there
            }
        }
        return CleanerMapper.link();
    }
}
