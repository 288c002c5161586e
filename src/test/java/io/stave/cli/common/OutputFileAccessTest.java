package io.stave.cli.common;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.abort;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that neither a replaced file nor a copy of its new content gains a reader. */
@EnabledOnOs(OS.LINUX)
class OutputFileAccessTest {

    @TempDir
    private Path directory;

    private Path file;

    @BeforeEach
    void create() throws IOException {
        file = Files.writeString(directory.resolve("-a dump\nof two lines"), "previous content");
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            no ACL                        | u::rw,g::r,o::-            |
            one user but not the group    | u::rw,u:60001:r,g::-,o::-  |
            everyone but one user         | u::rw,u:60001:-,g::r,o::r  |
            everyone but one group        | u::rw,g:60001:-,g::r,o::r  |
            default ACL of the directory  | u::rw,g::r,o::-            | u:60002:r
            ACL and another default ACL   | u::rw,u:60001:r,g::-,o::-  | u:60002:r,o::r
            """)
    void replacedFileKeepsItsAccess(String name, String acl, String defaultAcl) throws Exception {
        setAcls(acl, defaultAcl);
        String before = acl(file);

        try (OutputFile out = writing()) {
            for (Path temporary : otherFiles()) {
                assertPrivate(temporary);
            }
            out.commit();
        }

        assertEquals(before, acl(file));
        assertEquals("secret", Files.readString(file));
        assertEquals(List.of(), otherFiles());
    }

    @Test
    void aclThatIsSetDuringTheCommandIsKept() throws Exception {
        try (OutputFile out = writing()) {
            setAcls("u::rw,u:60001:r,g::-,o::-", null);
            String before = acl(file);
            out.commit();
            assertEquals(before, acl(file));
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            u::rw,u:60001:r,g::-,o::- |                | false
            u::rw,g::r,o::-           | u:60002:r,o::r | false
            u::rw,g::r,o::r           |                | true
            """)
    void fileWithASuffixIsPrivate(String acl, String defaultAcl, boolean exists) throws Exception {
        setAcls(acl, defaultAcl);
        Path expected = file.resolveSibling(file.getFileName() + ".incomplete");
        if (exists) {
            Files.setPosixFilePermissions(Files.createFile(expected), PosixFilePermissions.fromString("rw-------"));
        }

        try (OutputFile out = writing()) {
            assertEquals(expected, out.commitWithSuffix(".incomplete"));
        }

        assertPrivate(expected);
        assertEquals("secret", Files.readString(expected));
        assertEquals("previous content", Files.readString(file));
    }

    @Test
    void newFileInheritsTheDefaultAcl() throws Exception {
        setAcls("u::rw,g::-,o::-", "u:60002:r");
        Files.delete(file);

        try (OutputFile out = writing()) {
            out.commit();
        }

        assertEquals(acl(Files.createFile(directory.resolve("plain"))), acl(file));
    }

    private OutputFile writing() throws IOException {
        OutputFile out = OutputFile.open(file);
        out.stream().write("secret".getBytes(UTF_8));
        return out;
    }

    private List<Path> otherFiles() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(other -> !other.equals(file)).toList();
        }
    }

    /** The group's bits are the mask of an ACL, so they disable all its named entries. */
    private static void assertPrivate(Path path) throws IOException {
        assertEquals("rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(path)));
    }

    private void setAcls(String acl, String defaultAcl) throws InterruptedException {
        run("setfacl", "--set", acl, file.toString());
        if (defaultAcl != null) {
            run("setfacl", "--default", "--modify", defaultAcl, directory.toString());
        }
    }

    private static String acl(Path path) throws InterruptedException {
        return run("getfacl", "--omit-header", "--absolute-names", "--numeric", path.toString());
    }

    private static String run(String... command) throws InterruptedException {
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            String output = new String(process.getInputStream().readAllBytes(), UTF_8);
            assumeTrue(!output.contains("not supported"), "SKIPPED: the file system has no ACLs");
            assertEquals(0, process.waitFor(), output);
            return output;
        } catch (IOException e) {
            return abort("SKIPPED: ACLs, because " + command[0] + " is not installed");
        }
    }
}
