package io.stave.server.access;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.engine.io.PowerCut;
import io.stave.server.access.Grant.Right;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.CharRange;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests tokens, rate limits and the memory budget. */
class AccessControlTest {

    private static final Namespace ORDERS = Namespace.of("orders");

    @TempDir
    private Path directory;

    @Test
    void authIsNotRequiredUntilTheFirstTokenIsCreated() throws IOException {
        AccessControl access = new AccessControl(directory);
        access.anonymous().check(Right.ADMIN, null);
        String secret = new AccessControl(directory).create(new Grant("shop", Right.WRITE, ORDERS));
        assertFalse(Files.readString(directory.resolve("tokens")).contains(secret));
        access.refresh();
        assertThrows(AccessException.class, access::anonymous);
        assertThrows(AccessException.class, () -> access.of(secret + "x"));
        Grant grant = access.of(secret);
        grant.check(Right.READ, ORDERS);
        grant.check(Right.WRITE, ORDERS);
        assertThrows(AccessException.class, () -> grant.check(Right.ADMIN, ORDERS));
        assertThrows(AccessException.class, () -> grant.check(Right.READ, Namespace.DEFAULT));
        assertThrows(AccessException.class, () -> grant.check(Right.READ, null));
    }

    @Test
    void revokedTokenIsRejected() throws IOException {
        AccessControl server = new AccessControl(directory);
        AccessControl command = new AccessControl(directory);
        String first = command.create(new Grant("first", Right.READ, null));
        String second = command.create(new Grant("second", Right.READ, null));
        assertThrows(IllegalArgumentException.class, () -> command.create(new Grant("second", Right.ADMIN, null)));
        server.refresh();
        server.of(second).check(Right.READ, ORDERS);
        assertTrue(command.delete("second"));
        assertFalse(command.delete("second"));
        server.refresh();
        assertThrows(AccessException.class, () -> server.of(second));
        server.of(first).check(Right.READ, null);
    }

    /** Otherwise another process could write back a stale copy. */
    @Test
    void tokenFileIsLockedWhileItIsModified() throws IOException {
        AccessControl.change(directory.resolve("tokens"), lines -> {
            try (FileChannel lock = FileChannel.open(directory.resolve("tokens.lock"), StandardOpenOption.WRITE)) {
                assertThrows(OverlappingFileLockException.class, lock::tryLock);
            }
            return lines;
        });
    }

    /** After a power loss, an empty file would disable authentication, and an old one would restore revoked tokens. */
    @Test
    void tokenFileIsFsyncedAndOwnerOnly() throws IOException {
        PowerCut disk = new PowerCut();
        AccessControl command = new AccessControl(disk.at(directory));
        String unused = command.create(new Grant("first", Right.READ, null));
        assertTrue(command.delete("first"));
        assertEquals(Set.of(), disk.lost());
        assertFalse(disk.unforced().contains(directory));
        assertEquals(
                "rw-------", PosixFilePermissions.toString(Files.getPosixFilePermissions(directory.resolve("tokens"))));
    }

    @Tag("long")
    @Test
    void serverCanReadTokensCreatedByRoot() throws IOException {
        assumeTrue(Files.getOwner(directory).getName().equals("root"), "changing a file's owner requires root");
        UserPrincipal nobody =
                directory.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName("nobody");
        Files.setOwner(directory, nobody);
        String unused = new AccessControl(directory).create(new Grant("first", Right.READ, null));
        assertEquals(nobody, Files.getOwner(directory.resolve("tokens")));
    }

    @Test
    void corruptTokenFileIsIgnoredAtRuntimeButPreventsStartup() throws IOException {
        AccessControl access = new AccessControl(directory);
        String secret = access.create(new Grant("first", Right.READ, null));
        Files.writeString(directory.resolve("tokens"), "first read\n");
        Files.setLastModifiedTime(directory.resolve("tokens"), java.nio.file.attribute.FileTime.fromMillis(1));
        access.refresh();
        access.of(secret).check(Right.READ, null);
        assertThrows(IOException.class, () -> new AccessControl(directory));
    }

    /** An editor may leave an empty file when the disk is full, which must not disable authentication. */
    @Test
    void emptyOrMissingTokenFileDoesNotDisableAuth() throws IOException {
        AccessControl server = new AccessControl(directory);
        AccessControl command = new AccessControl(directory);
        String secret = command.create(new Grant("last", Right.READ, null));
        server.refresh();
        String line = Files.readString(directory.resolve("tokens"));
        Files.writeString(directory.resolve("tokens"), "");
        server.refresh();
        assertFalse(server.isOpen());
        Files.delete(directory.resolve("tokens"));
        server.refresh();
        server.of(secret).check(Right.READ, null);
        Files.writeString(directory.resolve("tokens"), line);
        assertTrue(command.delete("last"));
        server.refresh();
        assertTrue(server.isOpen());
    }

    @Test
    void concurrentTokenChangesLoseNoCreationOrRevocation() throws Exception {
        String unused = new AccessControl(directory).create(new Grant("shop", Right.WRITE, null));
        AccessControl create = new AccessControl(directory);
        assertTrue(new AccessControl(directory).delete("shop"));
        String unusedToo = create.create(new Grant("other", Right.READ, null));
        assertEquals(List.of("other"), names());
        int count = 20;
        List<Thread> commands = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            String name = "t" + i;
            commands.add(new Thread(() -> {
                try {
                    String unusedSecret = new AccessControl(directory).create(new Grant(name, Right.READ, null));
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }));
        }
        commands.forEach(Thread::start);
        for (Thread command : commands) {
            command.join();
        }
        assertEquals(count + 1, names().size());
    }

    private List<String> names() throws IOException {
        return new AccessControl(directory).grants().stream().map(Grant::name).toList();
    }

    @Test
    void handEditedTokenFileIsParsedAndKeepsItsComments() throws IOException {
        AccessControl access = new AccessControl(directory);
        String secret = access.create(new Grant("first", Right.READ, null));
        Path file = directory.resolve("tokens");
        String line = Files.readString(file).strip();
        String digest = line.substring(line.lastIndexOf(' ') + 1);
        String edited = "\ufeff; of the shop\r\n\r\n first\tREAD  * " + digest.toUpperCase(Locale.ROOT) + " # old\r\n";
        for (Charset charset : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE)) {
            Files.write(file, edited.getBytes(charset));
            new AccessControl(directory).of(secret).check(Right.READ, null);
        }
        AccessControl command = new AccessControl(directory);
        String unused = command.create(new Grant("second", Right.READ, null));
        assertTrue(command.delete("first"));
        assertTrue(Files.readString(file).startsWith("; of the shop"));
        assertEquals(List.of("second"), names());
        for (String wrong : List.of("first read *", line + "00", line + " more", "first,read,*," + digest)) {
            Files.writeString(file, "# comment\n" + wrong + "\n");
            IOException error = assertThrows(IOException.class, () -> new AccessControl(directory), wrong);
            assertTrue(error.getMessage().startsWith("line 2 of " + file), error.getMessage());
        }
    }

    /** Every line is either parsed as a token or rejected. */
    @Property(tries = 500, seed = "41")
    void randomTokenFileLinesAreParsedOrRejected(@ForAll List<@CharRange(from = ' ', to = '~') String> words)
            throws IOException {
        Path data = Files.createTempDirectory("tokens");
        Path file = data.resolve("tokens");
        Files.writeString(file, String.join(" ", words));
        try {
            assertTrue(new AccessControl(data).grants().size() <= 1);
        } catch (IOException e) {
            assertTrue(e.getMessage().startsWith("line 1 of "), e.getMessage());
        }
        Files.delete(file);
        Files.delete(data);
    }
}
