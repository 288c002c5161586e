package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the packaged jars that bundle third-party classes. */
class RunnableJarsIT {

    private static final String LICENCES = "META-INF/licences/";

    private static final Pattern LICENCE =
            Pattern.compile("(?i)(.*/)?[^/]*(licen[cs]e|notice|copying|copyright)[^/]*(?<!\\.class)");

    private static final Pattern CLASS = Pattern.compile("(?!.*module-info).*\\.class");

    /**
     * Libraries that need no file: their licence is the same as Stave's or requires no attribution, and their project
     * has no NOTICE that concerns them. Look in its sources, because many jars omit it.
     */
    private static final Pattern WITHOUT =
            Pattern.compile("agrona|disruptor|jctools-core|jraft-core|jspecify|picocli|reactive-streams");

    /** Projects whose libraries share a directory. */
    private static final Pattern PROJECT = Pattern.compile("^(netty|vertx)-.*");

    /** {@code …/artifact/version/artifact-version.jar}, as in every Maven repository. */
    private static final Pattern LIBRARY = Pattern.compile(".*/([^/]+)/[^/]+/[^/]+\\.jar");

    @Test
    void cliJarIncludesLicencesAndNoticesOfBundledLibraries() throws IOException {
        assertIncludesLicences("cli");
    }

    /** Checks the jar with this classifier against the libraries on the class path. */
    static void assertIncludesLicences(String kind) throws IOException {
        List<String> silent = new ArrayList<>();
        int libraries = 0;
        try (JarFile jar = new JarFile(newest(kind).toFile())) {
            Set<String> carried = names(jar);
            assertTrue(carried.contains("META-INF/LICENSE"), "the jar lacks its own licence");
            for (String path : System.getProperty("java.class.path").split(File.pathSeparator)) {
                Matcher library = LIBRARY.matcher(path);
                if (!library.matches() || Path.of(path).getFileName().toString().startsWith("stave-")) {
                    continue;
                }
                try (JarFile theirs = new JarFile(path)) {
                    if (names(theirs).stream()
                            .noneMatch(name -> CLASS.matcher(name).matches() && carried.contains(name))) {
                        continue;
                    }
                    libraries++;
                    requireLicences(theirs, jar, LICENCES + library.group(1) + "/");
                    String own = LICENCES + PROJECT.matcher(library.group(1)).replaceFirst("$1") + "/";
                    if (!WITHOUT.matcher(library.group(1)).matches()
                            && carried.stream().noneMatch(name -> name.startsWith(own))) {
                        silent.add(library.group(1));
                    }
                }
            }
        }
        assertEquals(List.of(), silent, "these libraries have no licence file: add theirs to package/licences");
        assertTrue(libraries >= 3, "only " + libraries + " libraries were found");
    }

    /** Jars of other versions may be present too. */
    private static Path newest(String kind) throws IOException {
        try (Stream<Path> files = Files.list(Path.of("target"))) {
            Path built = files.filter(file -> file.getFileName().toString().matches("stave-.*-" + kind + "\\.jar"))
                    .max(Comparator.comparing(file -> file.toFile().lastModified()))
                    .orElse(null);
            assumeTrue(built != null, "SKIPPED: run 'mvn package' to build the jars");
            return built;
        }
    }

    private static void requireLicences(JarFile from, JarFile in, String directory) throws IOException {
        for (String name : names(from)) {
            if (LICENCE.matcher(name).matches()) {
                assertTrue(in.getEntry(directory + name) != null, () -> in.getName() + " lacks " + directory + name);
                assertArrayEquals(read(from, name), read(in, directory + name), directory + name);
            }
        }
    }

    private static Set<String> names(JarFile jar) {
        return jar.stream()
                .filter(entry -> !entry.isDirectory())
                .map(JarEntry::getName)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private static byte[] read(JarFile jar, String name) throws IOException {
        try (InputStream in = jar.getInputStream(jar.getEntry(name))) {
            return in.readAllBytes();
        }
    }
}
