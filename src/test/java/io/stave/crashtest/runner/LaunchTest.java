package io.stave.crashtest.runner;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.jar.Attributes;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The command line, the environment and the rules of a child JVM. */
class LaunchTest {

    @TempDir
    Path directory;

    static final class PrintClassPath {
        public static void main(String[] arguments) {
            System.out.println(System.getProperty("java.class.path"));
        }
    }

    private static Rule rule(String target) {
        return Rule.parse(Path.of("a.btm"), "RULE a\n" + target + "\nMETHOD pay\nIF TRUE\nDO killJVM()\nENDRULE")
                .get(0);
    }

    @Test
    void classPathMayExceedACommandLineAndContainAnyCharacter() throws Exception {
        String classPath = Byteman.location(LaunchTest.class) + File.pathSeparator + "a b#c\\n\"d'@e".repeat(20_000);

        try (Jvm child = Jvm.start(directory, classPath, PrintClassPath.class.getName(), List.of(), List.of())) {
            assertEquals(0, child.join());
            assertTrue(child.lines("").contains(classPath));
        }
    }

    @Test
    void initialHeapIsNotInherited() {
        Map<String, String> environment = new HashMap<>(Map.of(
                "JAVA_TOOL_OPTIONS", "-Xms512m -Xmx512m -Dflags=-Xms1g",
                "_JAVA_OPTIONS", "-XX:InitialHeapSize=1g -XX:MinHeapSize=1g",
                "OTHER", "-Xms1g"));

        Jvm.dropInitialHeap(environment);

        assertEquals(
                Map.of("JAVA_TOOL_OPTIONS", " -Xmx512m -Dflags=-Xms1g", "_JAVA_OPTIONS", " ", "OTHER", "-Xms1g"),
                environment);
    }

    @Test
    void classWithoutAPackageIsFoundInDirectoriesJarsAndTheJdk() throws IOException {
        Path classes =
                Files.createDirectories(directory.resolve("classes/shop")).getParent();
        Files.createFile(classes.resolve("shop/Files.class"));
        Files.createFile(classes.resolve("shop/OtherFiles.class"));
        Files.createFile(classes.resolve("Files.class"));
        Path jar = directory.resolve("a.jar");
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar))) {
            out.putNextEntry(new ZipEntry("bank/Files.class"));
        }
        Path notAJar = Files.writeString(directory.resolve("a.pom"), "<project/>");
        String classPath = String.join(File.pathSeparator, classes.toString(), "missing", "" + notAJar, "" + jar);

        assertEquals(
                List.of("Files", "bank.Files", "java.nio.file.Files", "shop.Files"),
                ClassNames.find("Files", classPath).stream().sorted().toList());
    }

    private Path jar(String name, String classPath, String entry) throws IOException {
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
        manifest.getMainAttributes().put(Attributes.Name.CLASS_PATH, classPath);
        Path jar = directory.resolve(name);
        Files.createDirectories(jar.getParent());
        try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), manifest)) {
            out.putNextEntry(new ZipEntry(entry));
        }
        return jar;
    }

    @Test
    void classIsFoundOnTheClassPathOfAManifest() throws IOException {
        Path classes = Files.createDirectories(directory.resolve("my classes/shop"));
        Files.createFile(classes.resolve("Till.class"));
        Path launcher = jar("launcher.jar", "missing.jar lib/bank.jar", "Main.class");
        jar("lib/bank.jar", "../launcher.jar " + classes.getParent().toUri(), "bank/Till.class");

        assertEquals(List.of("bank.Till", "shop.Till"), ClassNames.find("Till", launcher.toString()));
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "symbolic links need a privilege")
    void classIsFoundInLinkedDirectories() throws IOException {
        Path shop = Files.createDirectories(directory.resolve("elsewhere"));
        Files.createFile(shop.resolve("Till.class"));
        Path classes = Files.createDirectories(directory.resolve("classes"));
        Files.createSymbolicLink(classes.resolve("shop"), shop);
        Files.createSymbolicLink(classes.resolve("cycle"), classes);
        Path link = Files.createSymbolicLink(directory.resolve("link"), classes);

        assertEquals(List.of("shop.Till"), ClassNames.find("Till", link.toString()));
    }

    @Test
    void ruleCanBeGivenThePackageOfItsClass() {
        assertEquals(Optional.empty(), rule("CLASS shop.Till").unqualifiedClass());
        assertEquals(Optional.of("Till$1"), rule("INTERFACE ^Till$1").unqualifiedClass());
        assertEquals(rule("CLASS ^shop.Till$1"), rule("CLASS ^Till$1").forClass("shop.Till$1"));
    }

    @Test
    void agentInspectsSuperclassesOnlyForRulesThatNeedIt() throws IOException {
        assertTrue(skipsSuperclasses("CLASS Till"));
        assertFalse(skipsSuperclasses("CLASS ^Till"));
        assertFalse(skipsSuperclasses("INTERFACE Till"));
    }

    private boolean skipsSuperclasses(String target) throws IOException {
        return Byteman.agentOptions(rule(target).text(), directory).toString().contains("skip.override");
    }
}
