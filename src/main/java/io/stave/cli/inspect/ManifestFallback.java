package io.stave.cli.inspect;

import io.stave.StaveException;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintHeader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the files of a store that must be read standalone, because the MANIFEST is missing, unreadable, stale or
 * another store's. Segments and hints are self-describing, and are needed most when the MANIFEST is lost.
 *
 * @param manifest null if it is unusable
 * @param problem completes "the MANIFEST ..." for a file that it does not describe
 */
record ManifestFallback(Path store, @Nullable Manifest manifest, String problem) {

    static ManifestFallback of(Path store) {
        try (StoreView view = StoreView.open(store)) {
            return isForeign(view)
                    ? new ManifestFallback(store, null, "belongs to another store")
                    : new ManifestFallback(store, view.manifest(), "does not list it");
        } catch (IOException | StaveException e) {
            boolean missing = Files.notExists(store.resolve(ManifestFile.NAME));
            return new ManifestFallback(store, null, missing ? "is missing" : "cannot be read");
        }
    }

    /** A single file with the expected store id proves the MANIFEST right, and the other files foreign. */
    private static boolean isForeign(StoreView view) {
        boolean foreign = false;
        for (ListedSegment listed : view.manifest().segments()) {
            try (ReadableFile file = view.directory().open(SegmentNames.segment(listed.id()))) {
                if (SegmentHeader.read(file).storeId().equals(listed.storeId())) {
                    return false;
                }
                foreign = true;
                if (HintHeader.read(view.directory(), HintFile.name(listed.id()))
                        .storeId()
                        .equals(listed.storeId())) {
                    return false;
                }
            } catch (IOException | StaveException | BadHintException e) {
                // An unreadable file proves nothing.
            }
        }
        return foreign;
    }

    /**
     * Returns a segment's file, and warns, if the MANIFEST does not describe it; otherwise null.
     *
     * @param hint whether the hint is wanted, rather than the segment
     */
    @Nullable
    Path standalone(String segment, boolean hint, Terminal terminal) throws IOException {
        long id = StoreView.id(segment);
        if (id <= 0) {
            return null;
        }
        Path file = store.resolve(hint ? HintFile.name(id) : SegmentNames.segment(id));
        // Next to a writer, an unlisted file is still being written or about to be deleted.
        boolean described = manifest != null
                && (manifest.segment(id)
                                .filter(listed -> listed.isSealed() || !hint)
                                .isPresent()
                        || StoreOwner.hasWriter(store));
        if (described || !Files.isRegularFile(file)) {
            return null;
        }
        terminal.err()
                .println("stave: reading " + file.getFileName() + " on its own: the MANIFEST " + problem
                        + "; see 'stave verify'");
        return file;
    }

    /** Splits a target in this store into what the MANIFEST describes, and standalone hints. */
    List<InspectionTarget> hints(InspectionTarget target, Terminal terminal) throws IOException {
        String segment = target.segment();
        List<InspectionTarget> targets = new ArrayList<>();
        for (String name : segment == null ? hintNames() : List.of(segment)) {
            Path file = standalone(name, true, terminal);
            if (file != null) {
                targets.add(new InspectionTarget(file, null, true));
            }
        }
        if (targets.isEmpty() || (segment == null && manifest != null)) {
            targets.add(0, target);
        }
        return targets;
    }

    private List<String> hintNames() throws IOException {
        try (Stream<Path> files = Files.list(store)) {
            return files.filter(StorePaths::isStoreFile)
                    .map(file -> String.valueOf(file.getFileName()))
                    .filter(name -> name.endsWith(HintFile.SUFFIX))
                    .sorted()
                    .toList();
        }
    }
}
