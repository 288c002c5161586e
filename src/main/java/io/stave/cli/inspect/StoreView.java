package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.cli.common.CommandException;
import io.stave.cli.common.StoreCommand;
import io.stave.cli.common.UserPath;
import io.stave.cli.terminal.ExitCode;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.CheckpointMarkers;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A read-only, lock-free view of the files in a store's MANIFEST, safe to use while another process writes. If a listed
 * file disappears, a merge has replaced it and a newer MANIFEST lists the replacement.
 */
public final class StoreView implements AutoCloseable {

    private final StoreDirectory directory;
    private Manifest manifest;

    private StoreView(StoreDirectory directory, Manifest manifest) {
        this.directory = directory;
        this.manifest = manifest;
    }

    /** Visits segments one at a time. */
    @FunctionalInterface
    interface SegmentVisitor {
        /**
         * Called with each segment and its open file, or null if the file is unexpectedly missing. Throwing
         * {@link NoSuchFileException} signals that the segment has just been removed.
         */
        void visit(ListedSegment segment, @Nullable ReadableFile file) throws IOException;
    }

    /**
     * Reads the MANIFEST.
     *
     * @throws CorruptionException if it fails verification
     */
    public static StoreView open(Path store) throws IOException {
        StoreDirectory directory = ReadOnlyDirectory.open(store);
        try {
            return new StoreView(directory, ManifestFile.read(directory));
        } catch (NoSuchFileException e) {
            try (directory) {
                CheckpointMarkers.checkNotInterrupted(directory);
            }
            throw new CorruptionException(
                    ManifestFile.NAME,
                    0,
                    "a manifest, since the directory contains segments",
                    "no file",
                    ManifestFile.advice(UserPath.asArgument(store, "STORE")));
        } catch (CorruptionException e) {
            try (directory) {
                CheckpointMarkers.checkNotInterrupted(directory, e);
            }
            throw StoreCommand.withDirectory(e, store);
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw e;
        }
    }

    public StoreDirectory directory() {
        return directory;
    }

    /** Returns the most recently read MANIFEST. */
    public Manifest manifest() {
        return manifest;
    }

    /** Visits each segment once, including those that concurrent merges create as replacements. */
    void forEach(SegmentVisitor look) throws IOException {
        Set<Long> seen = new HashSet<>();
        boolean replaced = true;
        while (replaced) {
            replaced = false;
            for (ListedSegment segment : manifest.segments()) {
                if (seen.add(segment.id())) {
                    replaced |= !visitSegment(segment, look);
                }
            }
            if (replaced) {
                manifest = ManifestFile.read(directory);
            }
        }
    }

    /** Returns false if the segment has been replaced. */
    private boolean visitSegment(ListedSegment segment, SegmentVisitor look) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            look.visit(segment, file);
        } catch (NoSuchFileException e) {
            if (!isStillListed(segment.id())) {
                return false;
            }
            look.visit(segment, null);
        }
        return true;
    }

    /**
     * Inspects one listed segment. A merge unlinks its files one at a time, so a missing file may just mean that the
     * segment is being removed.
     *
     * @throws CorruptionException if the segment is missing but still listed
     * @throws CommandException if a problem was found and a merge has since replaced the segment
     */
    <F extends HasAnomalies> F find(ListedSegment segment, SegmentFiles.Inspector<F> look) throws IOException {
        SegmentFiles files = new SegmentFiles(directory, segment);
        try {
            F found = look.inspect(files);
            if (found.anomalies().isEmpty() || isStillListed(segment.id())) {
                return found;
            }
        } catch (NoSuchFileException e) {
            if (isStillListed(segment.id())) {
                throw new CorruptionException(
                        files.segment(),
                        0,
                        "a segment that the MANIFEST lists",
                        "no file",
                        "Restore it from a backup, or run 'stave repair --dry-run'.");
            }
        }
        throw new CommandException(
                ExitCode.FAILED, "a merge has just replaced " + files.segment() + ": see 'stave info'");
    }

    /** Returns whether the current MANIFEST still lists a segment. If not, findings about it are irrelevant. */
    boolean isStillListed(long segmentId) throws IOException {
        return ManifestFile.isCurrent(directory, manifest)
                || ManifestFile.read(directory).segment(segmentId).isPresent();
    }

    /**
     * Finds a segment by its id, its file name or its hint's file name.
     *
     * @throws CommandException if there is no such segment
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
        return first == last
                ? "segment " + first
                : manifest.segments().size() + " segments with ids from " + first + " to " + last;
    }

    /** Parses a segment id or file name. */
    static long id(String name) {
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
