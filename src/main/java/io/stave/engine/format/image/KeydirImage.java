package io.stave.engine.format.image;

import io.stave.engine.format.image.TableHeader.SegmentEntry;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.ColdReader;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.SavedTable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import org.agrona.collections.Int2IntHashMap;
import org.agrona.collections.Long2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The mapped files of a store's keydir image. Each table is saved on its own, so any of them may be missing, damaged or
 * left from another state of the directory. A table is used only if the store descends from the state that it was
 * copied in (I17).
 *
 * <p>Thread-safe after {@link #validate}.
 */
public final class KeydirImage {

    private static final int MAX_MAP_ATTEMPTS = 5;

    private final @Nullable Mapping[] mappings = new Mapping[CompactKeydir.stripes()];
    private final @Nullable SavedTable[] tables = new SavedTable[mappings.length];
    private final long[] lastSequences = new long[mappings.length];
    private final Long2ObjectHashMap<SegmentEntry> sealedSegments = new Long2ObjectHashMap<>();
    private final Map<String, String> rejected = new ConcurrentSkipListMap<>();

    private final boolean exists;

    private KeydirImage(boolean exists) {
        this.exists = exists;
    }

    /**
     * Maps the tables in a directory. A reader must do this before it determines the end of the log, or the writer may
     * save tables that are ahead of it. The caller must {@link #release()} the result.
     */
    public static KeydirImage map(StoreDirectory directory) throws IOException {
        Set<String> names = new HashSet<>(files(directory));
        KeydirImage image = new KeydirImage(!names.isEmpty());
        for (int i = 0; i < image.mappings.length && !names.isEmpty(); i++) {
            if (names.remove(TableFile.name(i))) {
                try {
                    image.mappings[i] = map(directory, TableFile.name(i));
                } catch (NoSuchFileException e) {
                    // The writer has just evicted it.
                } catch (IOException e) {
                    image.reject(i, "it cannot be read: " + e);
                }
            }
        }
        return image;
    }

    /** Retries, because mapping fails if the writer replaces the file after it was opened. */
    private static Mapping map(StoreDirectory directory, String name) throws IOException {
        for (int attempt = 1; ; attempt++) {
            try (ReadableFile file = directory.open(name)) {
                return file.map(Math.min(file.length(), StoreDirectory.MAX_MAPPING));
            } catch (IOException e) {
                if (attempt == MAX_MAP_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    /** Returns the names of the tables in a directory. */
    public static List<String> files(StoreDirectory directory) throws IOException {
        List<String> names = new ArrayList<>();
        for (String name : directory.list()) {
            if (TableFile.isName(name)) {
                names.add(name);
            }
        }
        return names;
    }

    /** Deletes the image in a directory, and returns whether there was one. Does not sync. */
    public static boolean delete(StoreDirectory directory) throws IOException {
        boolean any = false;
        for (String name : files(directory)) {
            any |= directory.delete(name);
        }
        return any;
    }

    /** Decides which tables are usable. {@code segments} must include the surviving parts of the unsealed ones. */
    public void validate(Manifest manifest, KeyHash hash, List<ListedSegment> segments, ColdReader cold) {
        // Sparse, because it is consulted for every slot.
        Int2IntHashMap indexes = new Int2IntHashMap(8 * segments.size(), 0.5f, -1);
        long lastSequence = manifest.history().last();
        for (ListedSegment segment : segments) {
            indexes.put((int) segment.id(), indexes.size());
            lastSequence = Math.max(lastSequence, segment.maxSequence());
        }
        for (int i = 0; i < mappings.length; i++) {
            Mapping mapping = mappings[i];
            if (mapping == null) {
                continue;
            }
            try {
                TableFile.Content content = TableFile.read(TableFile.name(i), mapping, cold);
                TableHeader header = content.header();
                require(header.index() == i, "it was renamed");
                require(header.hashCheck() == TableHeader.hashCheck(hash), "it was built with another secret");
                require(header.lastSequence() <= lastSequence, "it is newer than the log");
                checkAncestry(header, manifest);
                tables[i] = new SavedTable(
                        content.blocks(),
                        header.shape(),
                        header.watermark(),
                        indexes,
                        knownSegments(header, indexes, segments));
                lastSequences[i] = header.lastSequence();
            } catch (IOException e) {
                reject(i, String.valueOf(e.getMessage()));
                mapping.release();
            }
        }
    }

    private static void checkAncestry(TableHeader header, Manifest manifest) throws IOException {
        History history = manifest.history();
        boolean sameEpoch = history.idAt(header.lastSequence()) == header.epoch()
                && (header.epoch() != History.UNRECORDED || manifest.knows(header.storeId()));
        require(sameEpoch, "it reflects writes that are not in this store's history");
        require(
                !manifest.mayHaveBeenRepairedAfter(header.lastSequence()),
                "an earlier release may have repaired the store since");
    }

    /** Returns which of the current segments a table knows, and collects their statistics. */
    private boolean[] knownSegments(TableHeader header, Int2IntHashMap indexes, List<ListedSegment> current)
            throws IOException {
        boolean[] known = new boolean[current.size()];
        for (SegmentEntry entry : header.segments()) {
            int index = indexes.get((int) entry.id());
            if (index < 0) {
                continue;
            }
            ListedSegment segment = current.get(index);
            // Without a digest to compare, this may be another segment: ids are reused after a rollback.
            known[index] = segment.isSealed() || !entry.sealed();
            if (entry.sealed() && segment.isSealed()) {
                require(entry.digest() == segment.digest(), "one of its segments was replaced");
                SegmentEntry other = sealedSegments.get(entry.id());
                if (other == null || other.expiredBytes() < entry.expiredBytes()) {
                    sealedSegments.put(entry.id(), entry);
                }
            }
        }
        return known;
    }

    private static void require(boolean condition, String problem) throws IOException {
        if (!condition) {
            throw new IOException(problem);
        }
    }

    /** Whether the directory had any table, usable or not. */
    public boolean exists() {
        return exists;
    }

    /** Returns a table that passed validation, or null. */
    public @Nullable SavedTable table(int index) {
        return tables[index];
    }

    /** The highest sequence that a validated table may reflect. */
    public long lastSequence(int index) {
        return lastSequences[index];
    }

    /** Returns the statistics of a segment that was sealed when some table was saved, or null. */
    public @Nullable SegmentEntry sealedSegment(long id) {
        return sealedSegments.get(id);
    }

    /** Records that a table is unusable. */
    public void reject(int index, String reason) {
        rejected.put(TableFile.name(index), reason);
    }

    /** Whether a table passed validation, and no damage has been found in it since. */
    public boolean isUsable(int index) {
        return tables[index] != null && !rejected.containsKey(TableFile.name(index));
    }

    /** Why each unusable file was rejected, by name. */
    public Map<String, String> rejected() {
        return Collections.unmodifiableMap(rejected);
    }

    /** Unmaps a table that no thread is reading. Idempotent. */
    public void release(int index) {
        Mapping mapping = mappings[index];
        if (mapping != null) {
            mapping.release();
        }
    }

    /** Unmaps all tables. */
    public void release() {
        for (int i = 0; i < mappings.length; i++) {
            release(i);
        }
    }
}
