package io.stave.engine.merge;

import io.stave.engine.common.StoreLog;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Knows the dictionary of each segment, and which dictionaries may hold deleted data.
 *
 * <p>A dictionary consists of pieces of the values that it was trained on. The merge that trains it copies all those
 * values into one output, its <i>origin</i>, and records that segment's id in the dictionary. Any segment may share it.
 * It is <i>clean</i> while its origin exists and has no garbage, and otherwise <i>stale</i>. This needs no other state,
 * so it holds across restarts, and dictionaries of unknown origin are stale.
 *
 * <p>Thread-safe.
 */
final class SegmentDictionaries {

    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final Map<Segment, Dictionary> cache = Collections.synchronizedMap(new WeakHashMap<>());

    SegmentDictionaries(StoreDirectory directory, LiveSegments segments) {
        this.directory = directory;
        this.segments = segments;
    }

    /** Returns the dictionary of a merge input, or null if it is uncompressed. */
    @Nullable
    Dictionary of(Segment segment) throws UnmergeableSegmentException {
        Dictionary dictionary = cache.get(segment);
        if (dictionary != null || !segment.isCompressed()) {
            return dictionary;
        }
        try (ReadableFile file = directory.open(segment.name())) {
            dictionary = segment.dictionary(file);
        } catch (IOException e) {
            new StoreLog(directory.path()).debug("could not read the dictionary of " + segment.name(), e);
            throw new UnmergeableSegmentException(segment, null);
        }
        // If both copies are damaged, the merge's scan reports it.
        dictionary = dictionary == null ? Dictionary.EMPTY : dictionary;
        cache.put(segment, dictionary);
        return dictionary;
    }

    /** Like {@link #of}, but also returns null if the segment is unreadable or gone. */
    @Nullable
    Dictionary find(Segment segment) {
        try {
            return of(segment);
        } catch (UnmergeableSegmentException e) {
            return null;
        }
    }

    /** Returns the dictionaries that are clean, and stay so when the segments {@code replaced} are merged. */
    Set<Dictionary> clean(Collection<Segment> replaced) {
        Set<Segment> leaving = new HashSet<>(replaced);
        Set<Dictionary> clean = new HashSet<>(Set.of(Dictionary.EMPTY));
        for (Segment segment : segments.list()) {
            Dictionary dictionary = segment.deadBytes() > 0 || leaving.contains(segment) ? null : find(segment);
            if (dictionary != null && dictionary.hasOrigin(segment.id())) {
                clean.add(dictionary);
            }
        }
        return clean;
    }

    /** Returns the distinct dictionaries of the {@code count} newest compressed segments, newest first. */
    List<Dictionary> recent(int count) {
        return segments.list().stream()
                .filter(Segment::isCompressed)
                .sorted(Comparator.comparingLong(Segment::id).reversed())
                .limit(count)
                .flatMap(segment -> Stream.ofNullable(find(segment)))
                .distinct()
                .toList();
    }
}
