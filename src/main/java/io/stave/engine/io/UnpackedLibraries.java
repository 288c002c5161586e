package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Iterator;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Deletes the copies of its native library that zstd-jni left behind. It deletes its copy as soon as it is loaded, or
 * on Windows at exit, so one remains only if the process was killed before that.
 */
public final class UnpackedLibraries {

    private static final String PREFIX = "libzstd-jni-";

    /** The version, and then a random long. A library that a user has installed lacks that number. */
    private static final Pattern NAME = Pattern.compile(PREFIX + "[0-9.]+-[0-9]{12,}\\.(so|dylib|dll)");

    /** A newer copy may belong to a process that is about to load it. */
    private static final long MIN_AGE_MILLIS = TimeUnit.MINUTES.toMillis(1);

    /** Keeps a crowded temporary directory from slowing down the open. */
    private static final int MAX_ENTRIES = 2_000;

    private UnpackedLibraries() {}

    /** Deletes those in a directory. Failures are harmless. */
    public static void deleteLeftovers(Path directory) {
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            Iterator<Path> files = entries.iterator();
            for (int i = 0; i < MAX_ENTRIES && files.hasNext(); i++) {
                Path file = files.next();
                String name = String.valueOf(file.getFileName());
                if (name.startsWith(PREFIX) && NAME.matcher(name).matches()) {
                    deleteIfOld(file);
                }
            }
        } catch (IOException | DirectoryIteratorException | SecurityException e) {
            // Missing or unreadable.
        }
    }

    private static void deleteIfOld(Path file) {
        try {
            BasicFileAttributes found =
                    Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            long age = System.currentTimeMillis() - found.lastModifiedTime().toMillis();
            if (found.isRegularFile() && age >= MIN_AGE_MILLIS) {
                Files.delete(file);
            }
        } catch (IOException e) {
            // It belongs to another user, or is in use on Windows.
        }
    }
}
