package io.stave.engine.drop;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.merge.UnfinishedDrops.Forecast;
import io.stave.engine.query.Queries;
import io.stave.engine.query.snapshot.SeenRecords;
import io.stave.engine.read.ReadPath;
import io.stave.engine.segments.Drops;
import io.stave.engine.write.KeydirUpdater;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Walks the unfinished drops like a purge, but only adds up what one would turn into garbage. */
final class PurgeForecast {

    private PurgeForecast() {}

    static Forecast of(ReadPath reads, Queries queries, KeydirUpdater keydir, int stepKeys) {
        List<Drop> drops = reads.drops().list();
        Map<Integer, Long> garbage = new HashMap<>();
        Set<Long> homes = new HashSet<>();
        for (Purge purge : PurgeQueue.combine(drops)) {
            purge.begin(new Delegation(Long.MAX_VALUE));
            // Unlike in a real purge, a snapshot may be between two of these drops.
            List<SeenRecords> seen = purge.parts().stream()
                    .map(part -> queries.snapshots().seenBefore(part.drop().sequence()))
                    .toList();
            while (!purge.isPostponed() && purge.phase() != Purge.Phase.FINISHED) {
                HiddenKeys step = purge.nextStep(queries.keys(), stepKeys);
                step.withhold(seen::get, reads, keydir);
                step.addLiveBytes(reads, garbage);
                purge.wrote(step);
            }
            if (purge.isPostponed()) {
                homes.addAll(Drops.homes(purge.drops()));
            }
        }
        return new Forecast(garbage, homes);
    }
}
