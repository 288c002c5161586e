package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/** Checks whether a range of a mapped file is resident in the page cache. */
final class Residency {

    private static final String OWNER = "unix:uid";

    /** Only Linux gives a reliable result. Other systems guess, or always report false. */
    private static volatile boolean supported =
            System.getProperty("os.name", "").toLowerCase(Locale.ROOT).startsWith("linux");

    private Residency() {}

    static boolean isSupported() {
        return supported;
    }

    /** Returns false only if the platform reports a page of the range as not resident. Makes one system call. */
    static boolean of(ByteBuffer memory, int offset, int length) {
        boolean asked = supported
                && memory instanceof MappedByteBuffer
                && offset >= 0
                && length > 0
                && length <= memory.capacity() - offset;
        return !asked || isLoaded(((MappedByteBuffer) memory).slice(offset, length));
    }

    /** Linux reports every page as resident to a process that neither owns the file nor may write it. */
    static boolean isHidden(Path file) throws IOException {
        if (!supported || !file.getFileSystem().equals(FileSystems.getDefault()) || Files.isWritable(file)) {
            return false;
        }
        Path process = Path.of("/proc/self");
        return !Files.exists(process) || !Files.getAttribute(file, OWNER).equals(Files.getAttribute(process, OWNER));
    }

    /** Where the system call is denied, as in some sandboxes, the JDK throws an undeclared checked exception. */
    private static boolean isLoaded(MappedByteBuffer memory) {
        try {
            return memory.isLoaded();
        } catch (Exception e) {
            supported = false;
            return true;
        }
    }
}
