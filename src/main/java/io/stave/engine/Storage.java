package io.stave.engine;

import io.stave.Options;
import io.stave.engine.common.Counters;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.disk.Reserve;
import io.stave.engine.disk.SegmentSizing;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.lock.Leadership;
import io.stave.engine.log.EngineContext;
import io.stave.engine.read.BlobFiles;
import io.stave.engine.read.ReadContext;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.ChangeRetention;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.write.Publication;

/** The state of an open store that all other parts work on: its segments, MANIFEST, keydir and disk space. */
public final class Storage {

    public final ReadPath reads;
    public final KeydirLoad load;
    final KeyDirectory keydir;
    final LiveSegments segments;
    final LiveBlobs liveBlobs;
    final PinnedFiles pinnedFiles;
    final Reclaimer reclaimer;
    final Publication publication;
    final ManifestEditor manifestEditor;
    final DiskSpace space;
    final ZstdLibrary.Lender zstdLender;
    final ExpiryClock clock;
    final Counters counters = new Counters();

    // The same components, as the other parts receive them.
    final ReadContext reading;
    final EngineContext engine;

    /** {@code diskFull} is called when an append is rejected for lack of disk space. */
    Storage(StoreContext context, Reserve reserve, Recovery.Recovered recovered, Runnable diskFull) {
        Options options = context.options();
        StoreDirectory directory = context.directory();
        EventDispatcher events = context.events();
        long lastSequence = recovered.nextSequence() - 1;
        this.segments = recovered.segments();
        this.liveBlobs = recovered.blobs().live();
        this.load = recovered.load();
        this.keydir = load.keydir();
        this.clock = ExpiryClock.of(options.clock());
        this.reclaimer = context.reclaimer();
        this.pinnedFiles = new PinnedFiles(segments, reclaimer);
        this.publication = new Publication(lastSequence);

        SegmentSizing sizing =
                new SegmentSizing(segments, options.mergePolicy(), options.segmentLength(), reserve.volumeBytes());
        this.space = new DiskSpace(directory, segments, sizing, reserve, this::bytesToListDrops, diskFull, events);
        this.zstdLender = space::lendLibraryShare;
        this.manifestEditor = new ManifestEditor(
                directory,
                context.errorHandler(),
                recovered.manifest(),
                recovered.nextSegmentId(),
                () -> makeRoomForManifest(reserve),
                new ChangeRetention(
                        options.keepChanges(), clock, recovered.manifest().retention(), lastSequence));
        manifestEditor.beginEpoch(epochId(directory, recovered.manifest().generation()), lastSequence);

        BlobFiles blobFiles = new BlobFiles(directory, events, false);
        this.reading = new ReadContext(
                directory, recovered.hash(), keydir, segments, context.epoch(), clock, events, blobFiles);
        this.reads = new ReadPath(reading, counters);
        if (manifestEditor.allowsDrops()) {
            reads.publish(
                    null,
                    Drops.of(
                            recovered.manifest().unfinishedDrops(),
                            recovered.manifest().lastSealedSequence()));
            manifestEditor.retention().dropping(reads.drops().lastSilent());
        }
        this.engine = new EngineContext(
                directory,
                manifestEditor,
                segments,
                recovered.hash(),
                clock,
                reads,
                new Leadership(),
                new HintBuilder(
                        directory, recovered.hash(), context.keydirHandle().factory()),
                space,
                sizing,
                context.errorHandler(),
                counters,
                events,
                mapping -> context.reclaimer().retire(mapping::release),
                context.settings());
    }

    /** The id only has to differ between copies of a store, and a {@code SecureRandom} would slow down every open. */
    private long epochId(StoreDirectory directory, long generation) {
        return directory.newNonce() ^ (generation << 48) ^ clock.now();
    }

    private boolean makeRoomForManifest(Reserve reserve) {
        return reserve.shrinkForManifest(segments.list().size() + 1, bytesToListDrops());
    }

    private long bytesToListDrops() {
        return manifestEditor.bytesToList(reads.drops());
    }

    /** Changes with every get and write. */
    long calls() {
        return counters.hits.sum() + counters.misses.sum() + counters.bytesWritten.get();
    }
}
