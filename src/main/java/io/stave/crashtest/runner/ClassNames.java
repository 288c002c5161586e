package io.stave.crashtest.runner;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.StringTokenizer;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;

/** Finds classes by their name without the package. */
final class ClassNames {

    private static final String SUFFIX = ".class";

    private ClassNames() {}

    /** Returns the full names of the matching classes on the class path, followed by those of the JDK. */
    static List<String> find(String name, String classPath) throws IOException {
        Set<String> found = new LinkedHashSet<>();
        Set<Path> entries = new LinkedHashSet<>();
        for (String entry : classPath.split(File.pathSeparator, -1)) {
            add(Path.of(entry), entries);
        }
        for (Path entry : entries) {
            for (String file : files(entry)) {
                if (('/' + file).endsWith('/' + name + SUFFIX) && !file.startsWith("META-INF/")) {
                    found.add(file.substring(0, file.length() - SUFFIX.length()).replace('/', '.'));
                }
            }
        }
        for (Module module : ModuleLayer.boot().modules()) {
            module.getPackages().stream()
                    .map(packageName -> packageName + '.' + name)
                    .filter(className -> Class.forName(module, className) != null)
                    .forEach(found::add);
        }
        return List.copyOf(found);
    }

    /** Adds an entry and those of its manifest. Like the JVM, ignores one that is neither a directory nor a jar. */
    private static void add(Path entry, Set<Path> entries) throws IOException {
        if (Files.isDirectory(entry)) {
            entries.add(entry.toRealPath());
        } else if (Files.isRegularFile(entry)) {
            Path real = entry.toRealPath();
            try (JarFile jar = new JarFile(real.toFile())) {
                if (entries.add(real)) {
                    for (Path referenced : classPath(real, jar.getManifest())) {
                        add(referenced, entries);
                    }
                }
            } catch (ZipException e) {
                // Not a jar.
            }
        }
    }

    /** The entries of {@code Class-Path} are URLs, relative to the jar. */
    private static List<Path> classPath(Path jar, @Nullable Manifest manifest) {
        String urls = manifest == null ? null : manifest.getMainAttributes().getValue(Attributes.Name.CLASS_PATH);
        List<Path> paths = new ArrayList<>();
        for (StringTokenizer tokens = new StringTokenizer(urls == null ? "" : urls); tokens.hasMoreTokens(); ) {
            try {
                URI uri = jar.toUri().resolve(tokens.nextToken());
                if ("file".equalsIgnoreCase(uri.getScheme())) {
                    paths.add(Path.of(uri));
                }
            } catch (IllegalArgumentException e) {
                // Not a valid URL.
            }
        }
        return paths;
    }

    private static List<String> files(Path entry) throws IOException {
        if (!Files.isDirectory(entry)) {
            try (JarFile jar = new JarFile(entry.toFile())) {
                return jar.stream().map(ZipEntry::getName).toList();
            }
        }
        List<String> files = new ArrayList<>();
        Files.walkFileTree(entry, Set.of(FileVisitOption.FOLLOW_LINKS), Integer.MAX_VALUE, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                files.add(entry.relativize(file).toString().replace(File.separatorChar, '/'));
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) {
                return FileVisitResult.CONTINUE; // a cycle of links, or nothing that the JVM could read either
            }
        });
        return List.copyOf(files);
    }
}
