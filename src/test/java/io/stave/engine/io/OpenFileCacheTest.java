package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.engine.io.OpenFileCache.CachedFile;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OpenFileCacheTest {

    private static final int CAPACITY = 2;
    private static final int FILES = 5;

    private final OpenFileCache cache = new OpenFileCache(CAPACITY);
    private final List<CachedFile> files = new ArrayList<>();
    private final Queue<PositionalChannel> opened = new ConcurrentLinkedQueue<>();
    private Runnable duringOpen = () -> {};

    @TempDir
    Path directory;

    @BeforeEach
    void createFiles() throws IOException {
        for (byte i = 0; i < FILES; i++) {
            Path path = Files.write(directory.resolve("file" + i), new byte[] {i});
            files.add(cache.file(() -> {
                PositionalChannel channel = PositionalChannel.open(path, StandardOpenOption.READ);
                opened.add(channel);
                duringOpen.run();
                return channel;
            }));
        }
    }

    @AfterEach
    void closeLeavesNothingOpen() {
        files.forEach(CachedFile::close);
        assertEquals(0, stillOpen());
    }

    private void read(int file) throws IOException {
        ByteBuffer target = ByteBuffer.allocate(1);
        assertEquals(1, files.get(file).read(target, 0));
        assertEquals(file, target.get(0));
    }

    private long stillOpen() {
        return opened.stream().filter(OpenFileCacheTest::isOpen).count();
    }

    private static boolean isOpen(PositionalChannel channel) {
        try {
            return channel.length() > 0;
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    void filesStayOpenUpToTheCapacity() throws IOException {
        for (int i = 0; i < FILES; i++) {
            read(i);
            read(i);
        }
        assertEquals(FILES, opened.size());
        assertEquals(CAPACITY, stillOpen());
        read(0);
        assertEquals(FILES + 1, opened.size());
    }

    @Test
    void closeDuringOpenLeaksNoDescriptor() throws IOException {
        duringOpen = files.get(0)::close;
        read(0);
        assertEquals(0, stillOpen());
    }

    @Test
    void descriptorExhaustionEmptiesTheCacheButAMissingFileDoesNot() throws IOException {
        read(0);
        Files.delete(directory.resolve("file1"));
        assertThrows(NoSuchFileException.class, () -> read(1));
        assertEquals(1, stillOpen());

        CachedFile failing = cache.file(() -> {
            throw new FileSystemException("file", null, "Too many open files");
        });
        assertThrows(FileSystemException.class, () -> failing.read(ByteBuffer.allocate(1), 0));
        assertEquals(0, stillOpen());
        read(0);
    }

    @Test
    void evictionsAndInterruptsFailNoRead() throws Exception {
        List<Background<Boolean>> readers = new ArrayList<>();
        for (int seed = 0; seed < 4; seed++) {
            Random random = new Random(seed);
            readers.add(Background.start(() -> {
                for (int i = 0; i < 3000; i++) {
                    boolean interrupt = random.nextBoolean();
                    if (interrupt) {
                        Thread.currentThread().interrupt();
                    }
                    read(random.nextInt(FILES));
                    assertEquals(interrupt, Thread.interrupted());
                }
            }));
        }
        for (Background<Boolean> reader : readers) {
            reader.join();
        }
    }
}
