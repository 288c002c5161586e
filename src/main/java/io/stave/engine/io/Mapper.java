package io.stave.engine.io;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;

/** The strategy for mapping and unmapping files, which depends on the Java version. */
interface Mapper {

    /** The best strategy for this JVM. */
    Mapper BEST = new UninterruptibleMapper(choose(), WindowsFiles.IS_WINDOWS);

    /**
     * Maps part of a file. The caller checks the length of a read-only mapping. A private mapping may extend past the
     * end of the file, which then grows.
     *
     * @throws java.nio.channels.ClosedByInterruptException if the thread is interrupted, which also closes the channel
     */
    Mapping map(FileChannel channel, MapMode mode, long position, long length) throws IOException;

    private static Mapper choose() {
        if (Runtime.version().feature() >= 22) {
            try {
                return ArenaMapper.link();
            } catch (ReflectiveOperationException e) {
                return CleanerMapper.collected(); // Unsafe prints warnings on these versions
            }
        }
        return CleanerMapper.link();
    }
}
