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
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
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
