package io.stave.simulation;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordKind;
import io.stave.simulation.DamagedFiles.Stored;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * What a repair must make of {@link DamagedFiles}, worked out from the records alone. The newest record of a key wins.
 * A lost one counts as a delete if a hint names it, and otherwise as if it had never been written.
 */
final class ExpectedRepair {

    /** The version of each key's value, or 0. */
    final long[] versions;

    private final DamagedFiles damaged;
    private final Predicate<Stored> isGone;
    private final Set<String> suppliedBlobs;
    private final @Nullable Stored[] newest;

    /** @param isGone the records that are lost, and that nothing replaces */
    ExpectedRepair(DamagedFiles damaged, int keys, Predicate<Stored> isGone, Set<String> suppliedBlobs) {
        this.damaged = damaged;
        this.isGone = isGone;
        this.suppliedBlobs = suppliedBlobs;
        this.newest = new Stored[keys];
        Set<Long> listedDrops = (damaged.lostManifest ? List.<Drop>of() : damaged.manifest.unfinishedDrops())
                .stream().map(Drop::sequence).collect(Collectors.toSet());
        for (Stored record : damaged.all().toList()) {
            boolean counts = record.kind() == RecordKind.DROP
                    ? !isGone.test(record) || listedDrops.contains(record.sequence())
                    : !isGone.test(record) || damaged.isNamed(record.file());
            for (int key = record.record().first();
                    counts && key < record.record().end();
                    key++) {
                if (newest[key] == null || newest[key].sequence() < record.sequence()) {
                    newest[key] = record;
                }
            }
        }
        this.versions = IntStream.range(0, keys)
                .mapToLong(key -> isPut(key) && !isLost(key) ? newest[key].sequence() : 0)
                .toArray();
    }

    private boolean isPut(int key) {
        return newest[key] != null && newest[key].kind().isPut();
    }

    /** Whether the repair can know that the value of this key is gone. */
    boolean isLost(int key) {
        Stored put = newest[key];
        return isPut(key)
                && (isGone.test(put)
                        || !(put.blob().isEmpty()
                                || damaged.hasBlob(put.blob())
                                || suppliedBlobs.contains(put.blob())));
    }

    /** Whether the store has a record of this key that supersedes a version. */
    boolean isNewerThan(int key, long version) {
        return newest[key] != null && newest[key].sequence() > version;
    }

    long lostKeys() {
        return IntStream.range(0, newest.length).filter(this::isLost).count();
    }
}
