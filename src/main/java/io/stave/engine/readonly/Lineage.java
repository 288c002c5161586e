package io.stave.engine.readonly;

import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/**
 * Decides whether a store descends from the state that a view shows. It does not after a rollback, or a switch to a
 * copy that has diverged. Those reuse generations, file ids and sequences, so nothing that was derived from the view is
 * valid for them.
 */
final class Lineage {

    private Lineage() {}

    /**
     * Whether the store with this MANIFEST has had every write of the view.
     *
     * @throws java.nio.file.NoSuchFileException if a listed segment has been deleted
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    static boolean descends(StoreDirectory directory, Manifest manifest, SecondaryView view) throws IOException {
        if (manifest != view.manifest() && !follows(manifest, view)) {
            return false;
        }
        // Copies that were taken during one open may differ only in the length of the log.
        for (UnsealedSegment segment : view.unsealed()) {
            if (segment.showsRecords() && (manifest == view.manifest() || isUnsealed(manifest, segment))) {
                try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
                    if (!segment.isShownPartOf(file)) {
                        return false;
                    }
                }
            }
        }
        return true;
    }

    private static boolean follows(Manifest manifest, SecondaryView view) {
        Manifest before = view.manifest();
        History history = manifest.history();
        if (manifest.generation() < before.generation()
                || !manifest.secret().equals(before.secret())
                || history.idAt(view.version()) != before.history().idAt(view.version())) {
            return false;
        }
        // An open seals the log that it finds, so this is another segment with the same id.
        if (history.idAt(Long.MAX_VALUE) != before.history().idAt(Long.MAX_VALUE)
                && view.unsealed().stream().anyMatch(segment -> isUnsealed(manifest, segment))) {
            return false;
        }
        Map<Long, ListedSegment> listed = new HashMap<>();
        manifest.segments().forEach(segment -> listed.put(segment.id(), segment));
        long reached = lastRecorded(manifest);
        for (Segment segment : view.listed()) {
            ListedSegment now = listed.get(segment.id());
            if (now != null) {
                if (!isSame(segment, now)) {
                    return false;
                }
                reached = Math.max(reached, segment.maxSequence());
            }
        }
        return view.version() <= reached;
    }

    /** The highest sequence that the store may have merged away. Early releases do not record it. */
    private static long lastRecorded(Manifest manifest) {
        History history = manifest.history();
        RetentionState retention = manifest.retention();
        return history.epochs().isEmpty()
                ? manifest.sequenceCeiling()
                : Math.max(history.last(), retention == null ? 0 : retention.from());
    }

    private static boolean isSame(Segment segment, ListedSegment now) {
        return segment.state() == Segment.State.SEALED
                ? now.isSealed() && now.digest() == segment.digest()
                : !now.isSealed() || now.length() >= segment.length();
    }

    private static boolean isUnsealed(Manifest manifest, UnsealedSegment segment) {
        return manifest.segment(segment.id()).filter(now -> !now.isSealed()).isPresent();
    }
}
