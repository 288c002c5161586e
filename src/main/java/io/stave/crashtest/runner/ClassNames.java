package io.stave.crashtest.runner;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import java.util.zip.ZipFile;

/** Finds classes by their name without the package. */
final class ClassNames {

    private static final String SUFFIX = ".class";

    private ClassNames() {}

    /** Returns the full names of the matching classes on the class path, followed by those of the JDK. */
    static List<String> find(String name, String classPath) throws IOException {
        Set<String> found = new LinkedHashSet<>();
        for (String entry : new LinkedHashSet<>(List.of(classPath.split(File.pathSeparator)))) {
            for (String file : files(Path.of(entry))) {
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

    /** Lists an entry of the class path. Like the JVM, ignores one that is neither a directory nor a jar. */
    private static List<String> files(Path entry) throws IOException {
        if (Files.isDirectory(entry)) {
            try (Stream<Path> tree = Files.walk(entry)) {
                return tree.map(file -> entry.relativize(file).toString().replace(File.separatorChar, '/'))
                        .toList();
            }
        }
        if (!Files.isRegularFile(entry)) {
            return List.of();
        }
        try (ZipFile jar = new ZipFile(entry.toFile())) {
            return jar.stream().map(ZipEntry::getName).toList();
        } catch (ZipException e) {
            return List.of();
        }
    }
}
