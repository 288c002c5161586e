package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.ForeignStoreException;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The one list of the names in a store's directory, and which unlisted files may be deleted. */
public final class StoreFiles {

    public static final String LOCK = "LOCK";
    public static final String OWNER = "OWNER";
    public static final String STATS = "STATS";

    /**
     * An empty marker file that identifies a checkpoint. With a MANIFEST, the checkpoint is complete and has never been
     * opened for writing, which deletes the marker. Without one, see {@link CheckpointMarkers}.
     */
    public static final String CHECKPOINT = "CHECKPOINT";

    /**
     * A marker file that exists while a checkpoint is written. It distinguishes the unlisted files of an interrupted
     * update from those of a store over which a checkpoint was copied (I16).
     */
    public static final String CHECKPOINT_UPDATE = "CHECKPOINT.tmp";

    /** A copy of the keydir that releases up to 0.3 wrote at a clean close. It is never read, only deleted. */
    public static final String OLD_KEYDIR = "KEYDIR";

    /** The file that holds disk space for merges, deletes and repairs. */
    public static final String RESERVE = "RESERVE";

    /** The subdirectory in which a repair keeps the files that it replaces. */
    public static final String QUARANTINE = "quarantine";

    /** Every file that a store may create, replace or delete is of one of these kinds. */
    public enum Kind {
        SEGMENT("[0-9a-f]{16}\\.seg"),
        HINT("[0-9a-f]{16}\\.hint"),
        BLOB("[0-9a-f]{16}\\.blob"),
        UPLOAD("[0-9a-f]{16}\\.upload"),
        /** A table of the keydir image. */
        TABLE("keydir-..\\.table"),
        /** Describes the store, and outlives the process. */
        METADATA(ManifestFile.NAME, MergedFile.NAME, CHECKPOINT, "SUMMARY", "BACKLOG", "SCRUB"),
        /** Each writer creates its own, so a copy of the store does not need it. */
        PROCESS(LOCK, OWNER, STATS, RESERVE),
        /** No store reads it. */
        UNUSED(OLD_KEYDIR, QUARANTINE),
        /** Also the name of any other kind with this suffix. */
        TEMPORARY("(memory|deleted)-.*\\.tmp", RebuildMarker.NAMES);

        private final Pattern names;

        Kind(String... patterns) {
            this.names = Pattern.compile(String.join("|", patterns));
        }
    }

    private static final String TEMPORARY_SUFFIX = ".tmp";

    /** The temporary files that only a crash leaves behind. */
    private static final Pattern LEFTOVER = Pattern.compile(
            "([0-9a-f]{16}\\.(seg|hint|blob)|keydir-[0-9a-f]{2}\\.table|memory-.*|SCRUB)\\.tmp|" + RebuildMarker.NAMES);

    private static final Pattern FOREIGN_MANIFEST = Pattern.compile("MANIFEST-[0-9]+");

    private static final int MAX_NAMES_SHOWN = 10;

    private StoreFiles() {}

    /** Lists the first few names, for a message. */
    public static String describe(List<String> names) {
        int named = Math.min(names.size(), MAX_NAMES_SHOWN);
        String more = named < names.size() ? " and " + (names.size() - named) + " more" : "";
        return String.join(", ", names.subList(0, named)) + more;
    }

    /** Returns the kind of a name, or null if a store leaves such a file alone. */
    public static @Nullable Kind kindOf(String name) {
        for (Kind kind : Kind.values()) {
            if (kind.names.matcher(name).matches()) {
                return kind;
            }
        }
        boolean temporary = name.endsWith(TEMPORARY_SUFFIX)
                && kindOf(name.substring(0, name.length() - TEMPORARY_SUFFIX.length())) != null;
        return temporary ? Kind.TEMPORARY : null;
    }

    /**
     * Checks that a directory does not belong to RocksDB or LevelDB. A store that already shares one with them is
     * accepted, even if it has lost its MANIFEST.
     *
     * @throws ForeignStoreException if it has their files, and none of a store
     */
    public static void checkNotForeign(StoreDirectory directory) throws IOException {
        if (!directory.exists("CURRENT") || directory.exists(ManifestFile.NAME)) {
            return;
        }
        List<String> names = directory.list();
        for (String name : names) {
            if (FOREIGN_MANIFEST.matcher(name).matches() && names.stream().noneMatch(StoreFiles::isData)) {
                throw new ForeignStoreException(directory.path(), name);
            }
        }
    }

    /**
     * Checks that a directory without a MANIFEST holds no data files. If it does, a store has lost its MANIFEST, and
     * creating a new one would hide the data. Nor may an interrupted checkpoint pass for an empty store.
     *
     * @throws CorruptionException if there are data files, or the marker of a checkpoint
     * @throws ForeignStoreException if it holds another kind of database
     */
    public static void checkNoDataFiles(StoreDirectory directory) throws IOException {
        checkNotForeign(directory);
        List<String> names = directory.list();
        for (String name : names) {
            if (isData(name) || BlobNames.parseBlob(name).isPresent() || name.equals(CHECKPOINT)) {
                CheckpointMarkers.checkNotInterrupted(directory);
                throw new CorruptionException(
                        ManifestFile.NAME,
                        0,
                        "a manifest, because the directory holds " + name,
                        "no file",
                        name.equals(CHECKPOINT) ? CheckpointMarkers.UNFINISHED_ADVICE : ManifestFile.ADVICE);
            }
        }
    }

    /** Whether this is the name of a blob or an upload, which the MANIFEST never lists. */
    public static boolean isBlob(String name) {
        return BlobNames.parseBlob(name).isPresent()
                || BlobNames.parseUpload(name).isPresent();
    }

    /** Whether this is the name of a segment or a hint. */
    static boolean isData(String name) {
        return SegmentNames.parse(name).isPresent()
                || Kind.HINT.names.matcher(name).matches();
    }

    /**
     * Whether this is the name of a store file that may be deleted if the MANIFEST does not list it. Includes temporary
     * files but not blobs.
     */
    public static boolean isOurs(String name) {
        return isData(name)
                || name.equals(ManifestFile.TEMPORARY_NAME)
                || name.equals(MergedFile.TEMPORARY_NAME)
                || name.equals(CHECKPOINT_UPDATE)
                || name.equals(CHECKPOINT_UPDATE + TEMPORARY_SUFFIX)
                || name.equals(OLD_KEYDIR)
                || name.equals(CHECKPOINT)
                || LEFTOVER.matcher(name).matches();
    }
}
