package io.stave.engine;

import io.stave.BatchResult;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.engine.backup.Checkpoints;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.SteppedLoad;
import io.stave.engine.damage.Scrubber;
import io.stave.engine.drop.Purger;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.image.ImageSaver;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.log.PeriodicSync;
import io.stave.engine.merge.BackgroundMerge;
import io.stave.engine.query.Queries;
import io.stave.engine.query.rangeindex.RangeIndex;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.transaction.TransactionContext;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** Gives tests access to internals of an open store that the public API does not expose. */
public final class StoreInternals {

    private StoreInternals() {}

    private static StoreComponents components(Stave store) {
        return ((Engine) store).components;
    }

    public static RangeIndex rangeIndex(Stave store) {
        try {
            Field field = Queries.class.getDeclaredField("index");
            field.setAccessible(true);
            return (RangeIndex) field.get(components(store).queries);
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    /** Returns the background merge of an inline store. */
    public static BackgroundMerge backgroundMerge(Stave store) {
        return components(store).maintenance.backgroundMerge;
    }

    /** Takes one step for each drop of an inline store, and returns whether any got further. */
    public static boolean purge(Stave store) {
        return components(store).purger.work() == 0;
    }

    /** Returns the periodic sync of an inline store, which has no timer to trigger it. */
    public static PeriodicSync periodicSync(Stave store) {
        return components(store).writes.periodicSync;
    }

    /** Saves the whole keydir image, if the store has a compact keydir. */
    public static void saveImage(Stave store) {
        saveTables(store, table -> true);
    }

    /** Saves some tables of the keydir image, if the store has a compact keydir. */
    public static void saveTables(Stave store, IntPredicate chosen) {
        try {
            if (components(store).storage.reading.keydir() instanceof CompactKeydir) {
                imageSaver(store)
                        .save(IntStream.range(0, CompactKeydir.stripes())
                                .filter(chosen)
                                .boxed()
                                .toList());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static ImageSaver imageSaver(Stave store) {
        return components(store).maintenance.imageSaver;
    }

    /** Returns the table of the keydir that a key belongs to. */
    public static int tableOf(Stave store, byte[] key) {
        return CompactKeydir.stripeOf(
                components(store).storage.reads.fingerprint(new KeyBytes(key, 0, key.length)).high);
    }

    /** Loads a quarter of the tables of an inline store, and returns whether its deferred load is still incomplete. */
    public static boolean loadNextTables(Stave store) {
        return ((SteppedLoad) keydirLoad(store).background).advance(CompactKeydir.stripes() / 4);
    }

    /** Makes the check of skipped hints look at the store's clock. */
    public static Scrubber scrubber(Stave store) {
        return components(store).maintenance.scrubber;
    }

    static void wakeHintCheck(Stave store) {
        components(store).maintenance.hintCheck.worker.wake();
    }

    public static KeydirLoad keydirLoad(Stave store) {
        return components(store).storage.load;
    }

    /** Returns the dependencies of a change cursor, for building one with a small search window. */
    public static StoreChanges.Store changes(Stave store) {
        return components(store).changes;
    }

    /** As above, but runs an action after each read of the store's published version. */
    public static StoreChanges.Store changes(Stave store, Runnable behindVersion) {
        StoreComponents parts = components(store);
        return parts.changeFeeds(() -> {
            long now = parts.storage.publication.published();
            behindVersion.run();
            return now;
        });
    }

    /** Takes a checkpoint in any kind of directory, which the caller closes. */
    public static CheckpointReport checkpoint(Stave store, StoreDirectory target) {
        return checkpoint(store, target, CheckpointOptions.defaults());
    }

    public static CheckpointReport checkpoint(Stave store, StoreDirectory target, CheckpointOptions options) {
        return components(store)
                .storage
                .errorHandler
                .reporting(() -> components(store).maintenance.checkpoints.take(step -> step.apply(target), options));
    }

    /** The checkpoints of the server: for an upload, or for a replica, which does not wait for earlier ones. */
    public static CheckpointReport serverCheckpoint(Stave store, StoreDirectory target, boolean forUpload) {
        Checkpoints checkpoints = components(store).maintenance.checkpoints;
        return forUpload
                ? checkpoints.takeForUpload(step -> step.apply(target))
                : checkpoints.takeConcurrently(step -> step.apply(target), name -> true);
    }

    public static CompletableFuture<CheckpointReport> checkpointAsync(
            Stave store, StoreDirectory target, CheckpointOptions options) {
        return components(store).maintenance.checkpoints.start(step -> step.apply(target), options);
    }

    /** Reports the result of each commit of a transaction or update, on the thread that has made it. */
    public static void onCommit(Stave store, Consumer<BatchResult> listener) {
        TransactionContext real = ((Engine) store).transactions();
        TransactionContext reporting = new TransactionContext(
                real.store(),
                real.queue(),
                real.reads(),
                real.clock(),
                real.events(),
                real.keys(),
                real.snapshots(),
                real.published(),
                real.submit().andThen(request -> listener.accept(request.result())),
                real.blobs(),
                real.maxBytes(),
                real.drops(),
                real.turns());
        try {
            Field field = Engine.class.getDeclaredField("transactions");
            field.setAccessible(true);
            field.set(store, reporting);
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    /** Installs a MANIFEST without syncing the log, as the preparation of the next segment does. */
    public static void installManifest(Stave store) {
        components(store).storage.manifestEditor.noteFollowed();
    }

    public static Purger purger(Stave store) {
        return components(store).purger;
    }

    /** Lowers the limit on versions that the MANIFEST has reserved, as millions of writes would use it up. */
    public static void reserveVersionsUpTo(Stave store, long version) {
        try {
            Method edit = ManifestEditor.class.getDeclaredMethod("edit", UnaryOperator.class);
            edit.setAccessible(true);
            UnaryOperator<Manifest> lower = manifest -> manifest.withSequenceCeiling(version);
            edit.invoke(components(store).storage.manifestEditor, lower);
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }
}
