package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class TemporaryStoreTest {

    private static final byte[] KEY = {1};
    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).createIfMissing(false);

    @TempDir
    Path parent;

    /** Holds a temporary store until it is killed, or its input ends. */
    static final class Holder {
        public static void main(String[] args) throws IOException {
            try (Stave store = Stave.openTemporary()) {
                store.put(KEY, KEY);
                System.out.println("open");
                System.in.readAllBytes();
            }
        }
    }

    private List<Path> files() throws IOException {
        try (Stream<Path> files = Files.list(parent)) {
            return files.sorted().toList();
        }
    }

    private void openAndClose() {
        Stave.openTemporary(parent, OPTIONS).close();
    }

    /** Creates what looks like the store of a killed process. */
    private Path abandoned(String name) throws IOException {
        Path path = parent.resolve(name);
        Stave.open(path).close();
        Files.createFile(path.resolve("TEMPORARY"));
        return path;
    }

    @Test
    void eachStoreLastsUntilItsOwnClose() throws IOException {
        Stave store = Stave.openTemporary(parent, OPTIONS);
        try (store) {
            store.put(KEY, KEY);
            openAndClose();
            assertEquals(1, files().size());
            store.merge();
            assertArrayEquals(KEY, store.get(KEY));
        }
        store.close();
        assertEquals(List.of(), files());
    }

    @Test
    void storeOfAnotherProcessIsDeletedOnlyOnceThatIsKilled() throws Exception {
        Process holder = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Djava.io.tmpdir=" + parent,
                        "-cp",
                        System.getProperty("java.class.path"),
                        Holder.class.getName())
                .start();
        try {
            assertEquals("open", holder.inputReader().readLine());
            openAndClose();
            assertTrue(Files.exists(files().get(0).resolve("MANIFEST")));
        } finally {
            holder.destroyForcibly().waitFor();
        }
        assertEquals(1, files().size());
        openAndClose();
        assertEquals(List.of(), files());
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void nothingElseIsDeleted() throws IOException {
        Path renamed = abandoned("kept");
        Files.delete(abandoned("stave-temporary-1").resolve("TEMPORARY"));
        Files.createSymbolicLink(parent.resolve("stave-temporary-2"), renamed);
        List<Path> others = files();
        Files.createSymbolicLink(abandoned("stave-temporary-3").resolve("link"), renamed);
        openAndClose();
        assertEquals(others, files());
        assertTrue(Files.exists(renamed.resolve("MANIFEST")));
    }

    @Test
    void storeOfAnotherUserIsKept() throws IOException {
        assumeTrue("root".equals(System.getProperty("user.name")), "only root can give a file to another user");
        Path foreign = abandoned("stave-temporary-1");
        Files.setAttribute(foreign, "unix:uid", 12_345);
        openAndClose();
        assertEquals(List.of(foreign), files());
    }

    @Test
    @DisabledOnOs(OS.WINDOWS)
    void otherUsersCannotEnter() throws IOException {
        try (Stave store = Stave.openTemporary(parent, OPTIONS)) {
            store.put(KEY, KEY);
            assertEquals("rwx------", PosixFilePermissions.toString(Files.getPosixFilePermissions(files().get(0))));
        }
    }

    @Test
    void failedOpenLeavesNothing() throws IOException {
        Path missing = parent.resolve("missing");
        String message = assertThrows(StoreIOException.class, () -> Stave.openTemporary(missing, OPTIONS))
                .getMessage();
        assertTrue(message.contains(missing.toString()), message);
        Options failing = OPTIONS.clock(() -> {
            throw new IllegalStateException("injected");
        });
        assertThrows(IllegalStateException.class, () -> Stave.openTemporary(parent, failing));
        assertEquals(List.of(), files());
    }
}
