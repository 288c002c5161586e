package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.RecordFeed;
import io.stave.engine.keydir.RecordOrder;

/** Loads records into a {@link ChronicleKeydir} when a store is opened, without buffering them. */
final class ChronicleFiller implements KeydirFiller<ChronicleKeydir> {

    private final ChronicleShard[] shards;
    private final ChronicleKeydir keydir;

    private volatile boolean finished;

    ChronicleFiller(MapAllocator maps) {
        shards = ChronicleKeydir.create(maps);
        keydir = new ChronicleKeydir(shards);
    }

    @Override
    public RecordFeed feed(RecordFeed.SupersededListener losses) {
        return new Feed(losses);
    }

    private final class Feed implements RecordFeed {
        private final SupersededListener losses;
        private final Location superseded = new Location();

        Feed(SupersededListener losses) {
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
                losses.onSuperseded(superseded);
            }
        }

        @Override
        public void flush() {
            // Nothing is buffered.
        }
    }

    /** Adds some slack per shard, because keys are not spread perfectly evenly. */
    @Override
    public void expect(long keys) {
        long each = keys / shards.length;
        for (ChronicleShard shard : shards) {
            shard.expect(each + each / 32);
        }
    }

    @Override
    public ChronicleKeydir finish() {
        if (finished) {
            throw new IllegalStateException("the filler has finished");
        }
        for (ChronicleShard shard : shards) {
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
    public void close() {
        if (!finished) {
            finished = true;
            keydir.close();
        }
    }
}
