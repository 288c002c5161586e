package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.NewestRecord;
import io.stave.engine.keydir.RecordFeed;
import io.stave.engine.keydir.RecordOrder;

/** Fills a keydir of Chronicle Maps; each record is offered at once. */
final class ChronicleFiller implements KeydirFiller<ChronicleKeydir> {

    private final Shard[] shards;
    private final ChronicleKeydir keydir;

    // Guarded by this.
    private boolean finished;

    ChronicleFiller(Maps maps) {
        shards = ChronicleKeydir.create(maps);
        keydir = new ChronicleKeydir(shards);
    }

    @Override
    public RecordFeed feed(RecordFeed.Losses losses) {
        return new Feed(losses);
    }

    private final class Feed implements RecordFeed {
        private final Losses losses;
        private final Location superseded = new Location();

        Feed(Losses losses) {
            this.losses = losses;
        }

        @Override
        public void offer(
                long high,
                int low,
                Key key,
                long sequence,
                boolean tombstone,
                int segment,
                int offset,
                int length,
                int flags) {
            long order = RecordOrder.of(sequence, tombstone);
            long packed = Location.pack(offset, length, flags);
            if (shards[ChronicleKeydir.indexOf(high)].offer(key, order, segment, packed, superseded)) {
                losses.lost(superseded);
            }
        }

        @Override
        public void flush() {
            // Nothing waits.
        }
    }

    /** With a little more for each: fingerprints spread keys evenly, but not quite. */
    @Override
    public void expect(long keys) {
        long each = keys / shards.length;
        for (Shard shard : shards) {
            shard.expect(each + each / 32);
        }
    }

    @Override
    public synchronized ChronicleKeydir finish(Runnable checkCancelled) {
        if (finished) {
            throw new IllegalStateException("the filler has finished");
        }
        for (Shard shard : shards) {
            checkCancelled.run();
            shard.finish();
        }
        finished = true;
        return keydir;
    }

    @Override
    public ChronicleKeydir keydir() {
        return keydir;
    }

    @Override
    public void lookUp(long high, int low, Key key, NewestRecord newest) {
        shards[ChronicleKeydir.indexOf(high)].lookUp(key, newest);
    }

    @Override
    public synchronized void close() {
        if (!finished) {
            finished = true;
            keydir.close();
        }
    }
}
