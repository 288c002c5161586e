package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Collection;
import java.util.List;

/** The program that a {@link ChildJvm} runs. If all its checks pass, it says so on its last line and exits with 0. */
final class IoProgram {
    private static final int NEWER = 22;
    private static final Path MAPS = Path.of("/proc/self/maps");

    private IoProgram() {}

    public static void main(String[] arguments) throws Exception {
        Path path = Path.of(arguments[1]);
        try (StoreDirectory directory = RealDirectory.open(path)) {
            switch (arguments[0]) {
                case "lock" -> lock(directory);
                case "hold" -> hold(directory);
                case "every-call" -> everyCall(directory);
                case "memory" -> memory(directory, Integer.parseInt(arguments[2]));
                case "lost-room" -> lostRoom(directory, path.resolve("file"));
                case "small-disk" -> smallDisk(path);
                default -> throw new IllegalArgumentException(arguments[0]);
            }
        }
    }

    /** Prints whether the lock is available. */
    private static void lock(StoreDirectory directory) throws IOException {
        try (Closeable lock = directory.tryLock("LOCK")) {
            System.out.println(lock == null ? "REFUSED" : "LOCKED");
        }
    }

    /** Holds the lock until standard input ends. */
    private static void hold(StoreDirectory directory) throws IOException {
        try (Closeable lock = directory.tryLock("LOCK")) {
            check(lock != null, "the lock is already held");
            System.out.println("READY");
            int ignored = System.in.read();
        }
        System.out.println("DONE");
    }

    /** Allocates many times the heap size in pieces, and touches every page. */
    private static void memory(StoreDirectory directory, int mebibytes) {
        int piece = 32 << 20;
        Mapping[] all = new Mapping[mebibytes / 32];
        for (int i = 0; i < all.length; i++) {
            all[i] = directory.allocate(piece);
            for (int at = 0; at < piece; at += 4096) {
                check(all[i].buffer().getLong(at) == 0, "not zeroed");
                all[i].buffer().putLong(at, (long) i << 32 | at);
            }
        }
        for (int i = 0; i < all.length; i++) {
            for (int at = 0; at < piece; at += 4096) {
                check(all[i].buffer().getLong(at) == ((long) i << 32 | at), "not private");
            }
            all[i].release();
        }
        System.out.println("HEAP " + (Runtime.getRuntime().maxMemory() >> 20) + " DONE");
    }

    /** On a tmpfs that is too small, allocation must fall back to another location or throw, never raise SIGBUS. */
    private static void smallDisk(Path path) throws IOException {
        try (MemoryFile here = new MemoryFile(List.of(path))) {
            Mapping little = here.allocate(100_000);
            for (int at = 0; at < 100_000; at++) {
                little.buffer().put(at, (byte) 1);
            }
            try {
                here.allocate(8 << 20);
                throw new IllegalStateException("allocated 8 MiB on a 1 MiB disk");
            } catch (java.io.UncheckedIOException e) {
                check(e.getCause() instanceof NoSpaceException, "wrong cause: " + e.getCause());
            }
            Files.write(path.resolve("rest"), new byte[500_000]); // the failed allocation was released
            check(little.buffer().get(99_999) == 1, "lost");
        }
        System.out.println("DONE");
    }

    /**
     * Overwrites bytes until the code is JIT-compiled, then continues after their space is taken away. The writes must
     * still arrive.
     */
    private static void lostRoom(StoreDirectory directory, Path path) throws IOException {
        int length = 1 << 20;
        ByteBuffer record = ByteBuffer.allocateDirect(100).putInt(96, 7);
        try (WritableFile file = directory.create("file")) {
            file.write(ByteBuffer.allocate(length), 0);
            for (int i = 0; i < 200_000; i++) {
                file.overwrite(record.rewind(), i % (length / 100) * 100L);
            }
            try (FileChannel other = FileChannel.open(path, StandardOpenOption.WRITE)) {
                other.truncate(length / 2);
            }
            for (int i = 0; i < 100; i++) {
                file.overwrite(record.putInt(0, i + 1).rewind(), length - 4096 - 100 * i);
            }
        }
        try (ReadableFile file = directory.open("file")) {
            for (int i = 0; i < 100; i++) {
                ByteBuffer read = ByteBuffer.allocate(100);
                int count = file.read(read, length - 4096 - 100 * i);
                check(count == 100 && read.getInt(0) == i + 1 && read.getInt(96) == 7, "number " + i + " is lost");
            }
        }
        System.out.println("DONE");
    }

    private static void everyCall(StoreDirectory directory) throws Exception {
        try (Closeable lock = directory.tryLock("LOCK");
                WritableFile file = directory.create("file")) {
            check(lock != null, "the lock is already held");
            file.write(ByteBuffer.wrap(new byte[100_000]), 0);
            file.write(ByteBuffer.wrap("0123456789".getBytes(java.nio.charset.StandardCharsets.UTF_8)), 0);
            file.extend(200_000);
            file.overwrite(ByteBuffer.wrap(new byte[10]), 50_000);
            file.force();
        }
        directory.forceNames();
        Mapping memory = directory.allocate(10 << 20);
        memory.buffer().putLong(8, 1);
        memory.release();
        releaseFreesAtOnce(directory);
        checkBorrowedSliceAfterRelease(directory);
        directory.truncate("file", 10);
        directory.rename("file", "renamed");
        check(directory.list().equals(List.of("LOCK", "renamed")), "found " + directory.list());
        check(directory.delete("renamed"), "not deleted");
        check(directory.usableBytes() > 0, "no free space");
        System.out.println("JAVA " + Runtime.version().feature() + " DONE");
    }

    private static Mapping map(StoreDirectory directory) throws IOException {
        try (ReadableFile file = directory.open("file")) {
            return file.map(200_000);
        }
    }

    /** Checks whether the process maps the file, if the OS exposes that. */
    private static void checkMapped(boolean expected, String failure) throws IOException {
        check(!Files.exists(MAPS) || isMapped() == expected, failure);
    }

    private static boolean isMapped() throws IOException {
        return Files.exists(MAPS) && Files.readAllLines(MAPS).stream().anyMatch(line -> line.endsWith("/file"));
    }

    private static void releaseFreesAtOnce(StoreDirectory directory) throws IOException {
        checkMapped(false, "mapped too early");
        Mapping mapping = map(directory);
        check(mapping.buffer().get(3) == '3', "wrong bytes");
        checkMapped(true, "not mapped");
        mapping.release();
        checkMapped(false, "still mapped after its release");
    }

    /** Only newer JDKs lend memory. It is freed when returned, and a late access throws. */
    private static void checkBorrowedSliceAfterRelease(StoreDirectory directory) throws Exception {
        Mapping mapping = map(directory);
        check(mapping.canLend() == Runtime.version().feature() >= NEWER, "lending depends on the JDK");
        if (!mapping.canLend()) {
            mapping.release();
            return;
        }
        ByteBuffer lent = mapping.lend(2, 5);
        mapping.release();
        checkMapped(true, "unmapped while lent");
        check(lent.get(0) == '2', "the borrowed slice is unreadable");
        refusesToLend(mapping);
        mapping.endLoan();
        checkMapped(false, "still mapped although given back and released");
        refusesToRead(lent);
        refusesToLend(mapping);
        checkNothingWaits();
    }

    private static void refusesToLend(Mapping mapping) {
        try {
            mapping.lend(0, 1);
        } catch (IllegalStateException e) {
            return; // expected
        }
        throw new IllegalStateException("a released mapping could be borrowed");
    }

    private static void refusesToRead(ByteBuffer late) {
        try {
            late.get(0);
        } catch (IllegalStateException e) {
            return; // expected
        }
        throw new IllegalStateException("freed memory could be read");
    }

    /** An arena that is closed twice would stay in the queue of busy arenas forever. */
    private static void checkNothingWaits() throws ReflectiveOperationException {
        Field busy = ArenaMapper.class.getDeclaredField("busy");
        busy.setAccessible(true);
        Field mapper = UninterruptibleMapper.class.getDeclaredField("mapper");
        mapper.setAccessible(true);
        check(((Collection<?>) busy.get(mapper.get(Mapper.BEST))).isEmpty(), "an arena is still waiting to be closed");
    }

    private static void check(boolean condition, String failure) {
        if (!condition) {
            throw new IllegalStateException(failure);
        }
    }
}
