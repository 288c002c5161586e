package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UninterruptibleMapperTest {

    @TempDir
    Path path;

    @Test
    void interruptNeitherFailsAMappingNorClosesItsChannel() throws IOException {
        Mapper mapper = new UninterruptibleMapper(Mapper.BEST, true);
        try (FileChannel file = openFile()) {
            mapWhileInterrupted(mapper, file);
            assertTrue(file.isOpen());
            assertThrows(IOException.class, () -> mapper.map(file, MapMode.READ_ONLY, 0, 4));
        }
    }

    @Test
    void onlyTheFirstInterruptReachesAMapping() throws IOException {
        Mapper mapper = new UninterruptibleMapper(CleanerMapper.link(), false);
        try (FileChannel file = openFile()) {
            assertThrows(ClosedByInterruptException.class, () -> mapWhileInterrupted(mapper, file));
        }
        try (FileChannel file = openFile()) {
            mapWhileInterrupted(mapper, file);
            assertTrue(file.isOpen());
        }
    }

    private FileChannel openFile() throws IOException {
        return FileChannel.open(Files.write(path.resolve("file"), new byte[3]));
    }

    private static void mapWhileInterrupted(Mapper mapper, FileChannel file) throws IOException {
        Thread.currentThread().interrupt();
        try {
            mapper.map(file, MapMode.READ_ONLY, 0, 3).release();
        } finally {
            assertTrue(Thread.interrupted());
        }
    }
}
