package io.stave.crashtest;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Every file that a store has had during a {@link Recording}, from which its crash states are rebuilt.
 *
 * <p>Segments only grow, and hints and finished blobs never change, so their final contents serve all states. They are
 * linked here before the store deletes them. The MANIFEST is replaced instead, so each version is kept, together with
 * the names of the files that it lists.
 */
record RecordedFiles(Path directory) {

    /** The length of a listed file that no longer changes. */
    static final long WHOLE = -1;

    private static final String MANIFEST = "MANIFEST";

    static RecordedFiles in(Path scratch) throws IOException {
        return new RecordedFiles(Files.createDirectories(scratch.resolve("recorded")));
    }

    /** Keeps a file of the store, if it exists. */
    void keep(Path file) throws IOException {
        try {
            link(file, directory.resolve(String.valueOf(file.getFileName())));
        } catch (NoSuchFileException | FileAlreadyExistsException e) {
            // The store also deletes files as a precaution, and retries deletions.
        }
    }

    /** Keeps the files that the run has left. */
    void keepAll(Path store) throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            for (Path file : files.filter(RecordedFiles::holdsData).toList()) {
                keep(file);
            }
        }
    }

    static boolean holdsData(Path file) {
        return Stream.of(".seg", ".hint", ".blob", ".upload").anyMatch(file.toString()::endsWith);
    }

    /**
     * Keeps the store's current MANIFEST.
     *
     * @param listed the files that it refers to: active segments with their length when empty, others as {@link #WHOLE}
     */
    void keepManifest(Path store, int number, Map<String, Long> listed) throws IOException {
        link(store.resolve(MANIFEST), manifest(number));
        List<String> lines = listed.entrySet().stream()
                .map(file -> file.getKey() + ' ' + file.getValue())
                .toList();
        Files.write(listing(number), lines);
    }

    private Path manifest(int number) {
        return directory.resolve(MANIFEST + '-' + number);
    }

    private Path listing(int number) {
        return directory.resolve("listed-" + number);
    }

    /** Creates the directory {@code store} as the crash would have left it. */
    void rebuild(Recording recording, CrashState state, Path store) throws IOException {
        Files.createDirectory(store);
        Recording.Write boundary = recording.boundary(state);
        link(manifest(boundary.manifest()), store.resolve(MANIFEST));
        for (String line : Files.readAllLines(listing(boundary.manifest()))) {
            String[] fields = line.split(" ", 2);
            String name = fields[0];
            long emptyLength = Long.parseLong(fields[1]);
            int age = name.compareTo(boundary.segment()); // names sort in the order of the log
            if (age == 0) {
                copy(name, state.writes() < recording.writes().size() ? boundary.start() : boundary.end(), store);
            } else if (age > 0 && emptyLength != WHOLE) {
                copy(name, emptyLength, store);
            } else if (!name.endsWith(".hint") || Files.exists(directory.resolve(name))) {
                link(directory.resolve(name), store.resolve(name));
            }
        }
        // Copies, because the check may resume an upload.
        Map<String, Long> uploads = recording.uploads(state);
        for (Map.Entry<String, Long> file : uploads.entrySet()) {
            copy(file.getKey(), file.getValue(), store);
        }
        for (Recording.Blob blob : recording.blobs()) {
            if (blob.first() <= state.writes() && state.writes() <= blob.last() && !uploads.containsKey(blob.name())) {
                link(directory.resolve(blob.name()), store.resolve(blob.name()));
            }
        }
    }

    private void copy(String name, long maxLength, Path store) throws IOException {
        try (FileChannel from = FileChannel.open(directory.resolve(name));
                FileChannel to = FileChannel.open(store.resolve(name), CREATE_NEW, WRITE)) {
            long length = Math.min(maxLength, from.size());
            for (long at = 0; at < length; ) {
                at += from.transferTo(at, length - at, to);
            }
        }
    }

    private static void link(Path existing, Path link) throws IOException {
        try {
            Files.createLink(link, existing);
        } catch (UnsupportedOperationException | FileSystemException e) {
            Files.copy(existing, link); // works without hard links, or reports the real error
        }
    }
}
