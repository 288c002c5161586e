package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The files of a store as its MANIFEST lists them, read beside whoever writes them: no lock, no write. When a listed
 * file is gone, a merge has replaced it, and a newer MANIFEST says by what.
 */
public final class StoreView implements AutoCloseable {

    private final StoreDirectory directory;
    private Manifest manifest;

    private StoreView(StoreDirectory directory, Manifest manifest) {
        this.directory = directory;
        this.manifest = manifest;
    }

    /** Is shown segment after segment. */
    @FunctionalInterface
    interface Look {
        /**
         * Called with each segment, open, or without its file if that is not there although it ought to be. A
         * {@link NoSuchFileException} means that the segment has gone meanwhile.
         */
        void at(ListedSegment segment, @Nullable ReadableFile file) throws IOException;
    }

    /**
     * Reads the MANIFEST.
     *
     * @throws CorruptionException if it does not verify
     */
    public static StoreView open(Path store) throws IOException {
        StoreDirectory directory = ReadOnlyDirectory.open(store);
        try {
            return new StoreView(directory, ManifestFile.read(directory));
        } catch (NoSuchFileException e) {
            directory.close();
            throw new CorruptionException(
                    ManifestFile.NAME,
                    0,
                    "a manifest, for the directory holds segments",
                    "no file",
                    "Restore MANIFEST from a copy.");
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw e;
        }
    }

    /** The directory, for reading. */
    public StoreDirectory directory() {
        return directory;
    }

    /** The MANIFEST as it was read last. */
    public Manifest manifest() {
        return manifest;
    }

    /** Looks at each segment once: those that are listed, and those that replace them while one looks. */
    void forEach(Look look) throws IOException {
        Set<Long> seen = new HashSet<>();
        boolean replaced = true;
        while (replaced) {
            replaced = false;
            for (ListedSegment segment : manifest.segments()) {
                if (seen.add(segment.id())) {
                    replaced |= !look(segment, look);
                }
            }
            if (replaced) {
                manifest = ManifestFile.read(directory);
            }
        }
    }

    /** Returns false if the segment has been replaced. */
    private boolean look(ListedSegment segment, Look look) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            look.at(segment, file);
        } catch (NoSuchFileException e) {
            if (!listedStill(segment.id())) {
                return false;
            }
            look.at(segment, null);
        }
        return true;
    }

    /**
     * Looks at one segment that is listed. Its files are unlinked one after the other, so that what is missing of it
     * may be gone like the rest.
     *
     * @throws CorruptionException if the segment is not there although it ought to be
     * @throws CommandException if something is wrong, and a merge has replaced the segment meanwhile
     */
    <F extends HasAnomalies> F find(ListedSegment segment, SegmentFiles.Look<F> look) throws IOException {
        SegmentFiles files = new SegmentFiles(directory, segment);
        try {
            F found = look.at(files);
            if (found.anomalies().isEmpty() || listedStill(segment.id())) {
                return found;
            }
        } catch (NoSuchFileException e) {
            if (listedStill(segment.id())) {
                throw new CorruptionException(
                        files.segment(),
                        0,
                        "a segment that the MANIFEST lists",
                        "no file",
                        "Put it back from a copy, or see what 'stave repair --dry-run' says.");
            }
        }
        throw new CommandException(
                ExitCode.FAILED, "a merge has just replaced " + files.segment() + ": see 'stave info'");
    }

    /** Whether the MANIFEST of now lists a segment; if not, what was read of it says nothing about the store. */
    boolean listedStill(long segmentId) throws IOException {
        return ManifestFile.isCurrent(directory, manifest)
                || ManifestFile.read(directory).segment(segmentId).isPresent();
    }

    /**
     * Finds the segment that is meant: by its number, or by the name of its file or its hint.
     *
     * @throws CommandException if there is none
     */
    public ListedSegment segment(String name) {
        long id = id(name);
        return manifest.segment(id)
                .orElseThrow(() -> new CommandException(
                        ExitCode.FAILED,
                        "the MANIFEST lists no segment " + name + "; it lists "
                                + (manifest.segments().isEmpty() ? "none" : range()) + ": see 'stave info'"));
    }

    private String range() {
        long first = manifest.segments().get(0).id();
        long last = manifest.segments().get(manifest.segments().size() - 1).id();
        return first == last ? "segment " + first : manifest.segments().size() + " from " + first + " to " + last;
    }

    private static long id(String name) {
        try {
            String stem = name.replaceFirst("\\.(seg|hint)$", "");
            return stem.matches("[0-9a-f]{16}") ? Long.parseLong(stem, 16) : Long.parseLong(name);
        } catch (NumberFormatException e) {
            throw new CommandException(
                    ExitCode.USAGE,
                    "expected a segment id as 'stave info' shows it, such as 7, or a file name such as "
                            + HintFile.name(7) + ", got '" + name + "'");
        }
    }

    @Override
    public void close() throws IOException {
        directory.close();
    }
}
