package io.stave.engine.io;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/** A directory that only its owner can enter, in a parent that other users may share. No method follows a link. */
public record TemporaryDirectory(Path path) {

    /** Its name is the prefix and a random number. */
    public static TemporaryDirectory create(Path parent, String prefix) throws IOException {
        return new TemporaryDirectory(Files.createTempDirectory(parent.toAbsolutePath(), prefix));
    }

    /** Returns the directories next to this one that are named likewise, have the same owner, and contain a file. */
    public List<TemporaryDirectory> siblingsWith(String prefix, String file) {
        List<TemporaryDirectory> siblings = new ArrayList<>();
        try {
            UserPrincipal owner = Files.getOwner(path);
            for (Path other : list(Objects.requireNonNull(path.getParent()), prefix + "[0-9]*")) {
                if (Files.isDirectory(other, NOFOLLOW_LINKS)
                        && Files.isRegularFile(other.resolve(file), NOFOLLOW_LINKS)
                        && isOwnedBy(other, owner)) {
                    siblings.add(new TemporaryDirectory(other));
                }
            }
        } catch (IOException | UnsupportedOperationException e) {
            // The parent cannot be listed, or its files have no owners.
        }
        return siblings;
    }

    private static boolean isOwnedBy(Path other, UserPrincipal owner) {
        try {
            return Files.getOwner(other, NOFOLLOW_LINKS).equals(owner);
        } catch (IOException e) {
            return false; // it has just been deleted
        }
    }

    private static List<Path> list(Path directory, String glob) throws IOException {
        List<Path> files = new ArrayList<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, glob)) {
            entries.forEach(files::add);
        } catch (DirectoryIteratorException e) {
            throw Objects.requireNonNull(e.getCause());
        }
        return files;
    }

    public void deleteContentExcept(Set<String> names) throws IOException {
        for (Path file : list(path, "*")) {
            if (!names.contains(String.valueOf(file.getFileName()))) {
                new TemporaryDirectory(file).delete();
            }
        }
    }

    /** Deletes it with all its content. */
    public void delete() throws IOException {
        if (Files.isDirectory(path, NOFOLLOW_LINKS)) {
            deleteContentExcept(Set.of());
        }
        Files.deleteIfExists(path);
    }
}
