package io.stave.cli.tour;

import io.stave.Stave;
import io.stave.cli.terminal.Units;
import java.io.File;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The files that the crash-recovery demo stores, and those that it has to skip.
 *
 * @param origin a description of their source
 * @param files sorted by name
 * @param leftOut the skipped files: oversized ones first, then by name
 */
record TourInput(String origin, List<TourFile> files, List<SkippedFile> leftOut) {

    /**
     * A file that cannot be stored.
     *
     * @param name the path relative to the folder
     * @param reason a short explanation
     * @param tooLong whether it exceeds the maximum value length
     */
    record SkippedFile(String name, String reason, boolean tooLong) {}

    /** Build output and Git history are not part of the sources, and change during a build. */
    static final Set<String> EXCLUDED_DIRECTORIES = Set.of(".git", "target");

    TourInput {
        files = files.stream().sorted(Comparator.comparing(TourFile::name)).toList();
        leftOut = leftOut.stream()
                .sorted(Comparator.comparing(SkippedFile::tooLong).reversed().thenComparing(SkippedFile::name))
                .toList();
    }

    /** Collects all files in a folder, recursively. */
    static TourInput of(Path directory) throws IOException {
        Scan scan = new Scan();
        scan.add("", directory, Set.of());
        return scan.result(directory.toString());
    }

    /** Collects the default input: the running JDK and, when run from a checkout, the repository. */
    static TourInput standard() throws IOException {
        Scan scan = new Scan();
        Path java = Path.of(System.getProperty("java.home"));
        List<String> origins = new ArrayList<>();
        for (String part : List.of("lib", "conf")) {
            if (Files.isDirectory(java.resolve(part))) {
                scan.add("jdk/" + part + "/", java.resolve(part), Set.of());
            }
        }
        origins.add("the JDK's lib and conf");
        Path repository = repository(System.getProperty("java.class.path"));
        if (repository != null) {
            scan.add("stave/", repository, EXCLUDED_DIRECTORIES);
            origins.add("this repository");
        }
        return scan.result(String.join(", ", origins));
    }

    /** Returns the repository whose {@code target} directory contains the first class path entry, or null. */
    static @Nullable Path repository(String classPath) {
        String first = classPath.split(File.pathSeparator, 2)[0];
        Path target = Path.of(first).toAbsolutePath().normalize().getParent();
        Path home = target != null && target.endsWith("target") ? target.getParent() : null;
        boolean isRepository = home != null
                && Files.isRegularFile(home.resolve("pom.xml"))
                && Files.isRegularFile(home.resolve("stave"));
        return isRepository ? home : null;
    }

    /** Returns the total size of the files to store. */
    long bytes() {
        return files.stream().mapToLong(TourFile::length).sum();
    }

    /**
     * Walks folders and classifies each file as usable or skipped. Follows links to files, but not links to
     * directories, which can form cycles or leave the folder.
     */
    static final class Scan {

        private final List<TourFile> files = new ArrayList<>();
        private final List<SkippedFile> leftOut = new ArrayList<>();

        /**
         * Adds all files below a directory.
         *
         * @param prefix prepended to their names
         * @param directory may itself be a link
         * @param skipped names of directories to skip silently
         */
        void add(String prefix, Path directory, Set<String> skipped) throws IOException {
            Path root = directory.toRealPath();
            Files.walkFileTree(root, new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
                    boolean skip = !path.equals(root) && skipped.contains(String.valueOf(path.getFileName()));
                    return skip ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) {
                    classify(prefix, root, path, attributes);
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFileFailed(Path path, IOException failure) {
                    leftOut.add(new SkippedFile(name(prefix, root, path), reason(failure), false));
                    return FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult postVisitDirectory(Path path, @Nullable IOException failure) {
                    return failure == null ? FileVisitResult.CONTINUE : visitFileFailed(path, failure);
                }
            });
        }

        TourInput result(String origin) {
            return new TourInput(origin, files, leftOut);
        }

        private void classify(String prefix, Path root, Path path, BasicFileAttributes own) {
            TourFile file = new TourFile(name(prefix, root, path), path, own.size());
            String obstacle;
            try {
                // For a link, the target's attributes are what matters.
                BasicFileAttributes attributes =
                        own.isSymbolicLink() ? Files.readAttributes(path, BasicFileAttributes.class) : own;
                file = new TourFile(file.name(), path, attributes.size());
                obstacle = obstacle(file, attributes);
            } catch (NoSuchFileException e) {
                obstacle = own.isSymbolicLink() ? "a dangling link" : "no longer exists";
            } catch (IOException e) {
                obstacle = own.isSymbolicLink() ? "a link that cannot be followed" : reason(e);
            }
            if (obstacle == null) {
                files.add(file);
            } else {
                boolean tooLong = file.length() > Stave.MAX_VALUE_LENGTH;
                leftOut.add(new SkippedFile(file.name(), obstacle, tooLong));
            }
        }

        private static @Nullable String obstacle(TourFile file, BasicFileAttributes attributes) {
            if (attributes.isDirectory()) {
                return "a link to a directory";
            }
            if (!attributes.isRegularFile()) {
                return "not a regular file";
            }
            if (attributes.size() > Stave.MAX_VALUE_LENGTH) {
                return overTheLimit(attributes.size());
            }
            if (file.key().length > Stave.MAX_KEY_LENGTH) {
                return "its name is too long for a key";
            }
            if (!namedInThisLocale(file.path())) {
                return "its name is invalid in this locale";
            }
            return Files.isReadable(file.path()) ? null : "permission denied";
        }

        private static String overTheLimit(long length) {
            String limit = Units.bytes(Stave.MAX_VALUE_LENGTH);
            return Units.bytes(length).equals(limit)
                    ? Units.bytes(length - Stave.MAX_VALUE_LENGTH) + " over the limit of " + limit
                    : Units.bytes(length) + ", over the limit of " + limit;
        }

        /**
         * A name that the locale cannot represent is decoded with replacement characters, and no longer resolves to the
         * file.
         */
        private static boolean namedInThisLocale(Path path) {
            try {
                return Path.of(path.toString()).equals(path);
            } catch (InvalidPathException e) {
                return false;
            }
        }

        private static String name(String prefix, Path root, Path path) {
            String relative = root.relativize(path)
                    .toString()
                    .replace(root.getFileSystem().getSeparator(), "/");
            return prefix + (relative.isEmpty() ? "." : relative);
        }

        private static String reason(IOException failure) {
            if (failure instanceof AccessDeniedException) {
                return "permission denied";
            }
            String reason = failure instanceof FileSystemException e ? e.getReason() : failure.getMessage();
            return reason == null ? failure.getClass().getSimpleName() : reason;
        }
    }
}
