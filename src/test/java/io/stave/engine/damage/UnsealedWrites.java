package io.stave.engine.damage;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The locations of the writes in a store's unsealed segments, and the evidence that they were synced. Computed
 * independently of the store's own scanner.
 *
 * @param extents the writes, oldest first
 * @param proofs the evidence that data was synced
 * @param sealed the state formed by the sealed segments alone
 */
record UnsealedWrites(List<Extent> extents, List<SyncEvidence> proofs, int sealed) {

    /** The byte range of the write that produced a state. */
    record Extent(String file, int from, int to, int state) {}

    /** Proves that {@code state} was synced, provided the file's bytes from {@code at} to {@code end} are intact. */
    record SyncEvidence(String file, int at, int end, int state) {}

    static UnsealedWrites of(
            Map<String, byte[]> files, Manifest manifest, TreeMap<Long, Integer> stateOf, int lastState) {
        List<Extent> extents = new ArrayList<>();
        List<SyncEvidence> proofs = new ArrayList<>();
        for (ListedSegment segment : manifest.segments()) {
            if (!segment.isSealed()) {
                String file = SegmentNames.segment(segment.id());
                byte[] bytes = Objects.requireNonNull(files.get(file));
                walk(file, bytes, stateOf, extents, proofs);
                if (segment.length() > 0) {
                    int whole = Objects.requireNonNull(files.get("MANIFEST")).length;
                    proofs.add(new SyncEvidence("MANIFEST", 0, whole, forced(file, segment.length(), extents)));
                }
            }
        }
        int sealed = extents.isEmpty() ? lastState : extents.get(0).state - 1;
        return new UnsealedWrites(List.copyOf(extents), List.copyOf(proofs), sealed);
    }

    private static void walk(
            String file,
            byte[] bytes,
            TreeMap<Long, Integer> stateOf,
            List<Extent> extents,
            List<SyncEvidence> proofs) {
        ByteBuffer buffer = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        int at = SegmentHeader.LENGTH;
        while (at + RecordFormat.HEADER_LENGTH <= bytes.length && RecordFormat.kind(buffer, at) != RecordKind.INVALID) {
            long sequence = RecordFormat.sequence(buffer, at);
            boolean expires = (RecordFormat.flags(buffer, at) & RecordFormat.EXPIRY) != 0;
            int end = at
                    + RecordFormat.length(
                            RecordFormat.keyLength(buffer, at), RecordFormat.valueLength(buffer, at), expires);
            if (RecordFormat.kind(buffer, at) == RecordKind.SYNC_MARKER) {
                proofs.add(new SyncEvidence(file, at, end, forced(file, sequence, extents)));
            } else if (RecordFormat.kind(buffer, at) != RecordKind.LINK) {
                int state = stateOf.ceilingEntry(sequence).getValue();
                int last = extents.size() - 1;
                if (last >= 0 && extents.get(last).state == state) {
                    extents.set(last, new Extent(file, extents.get(last).from, end, state));
                } else {
                    extents.add(new Extent(file, at, end, state));
                }
            }
            at = end;
        }
    }

    /** Returns the last state that is stored entirely below an offset of a file, or in earlier segments. */
    private static int forced(String file, long upTo, List<Extent> extents) {
        int state = 0;
        for (Extent extent : extents) {
            if (!extent.file.equals(file) || extent.to <= upTo) {
                state = extent.state;
            }
        }
        return state;
    }

    /** Returns the newest state that the damaged files still prove synced. The store must not show an older one. */
    int provenSynced(StoreImage image, Map<String, byte[]> damaged) {
        int state = sealed;
        for (SyncEvidence proof : proofs) {
            byte[] now = damaged.get(proof.file);
            byte[] before = image.file(proof.file);
            if (now != null
                    && now.length >= proof.end
                    && (now == before || Arrays.equals(now, proof.at, proof.end, before, proof.at, proof.end))) {
                state = Math.max(state, proof.state);
            }
        }
        return state;
    }

    /** Whether the log appears to end before this state, because its write has been zeroed. */
    boolean endsBefore(int state, Map<String, byte[]> damaged) {
        for (Extent extent : extents) {
            if (extent.state == state) {
                byte[] now = damaged.get(extent.file);
                if (now == null) {
                    return true;
                }
                for (int i = extent.from; i < Math.min(extent.to, now.length); i++) {
                    if (now[i] != 0) {
                        return false;
                    }
                }
                return true;
            }
        }
        return false;
    }
}
