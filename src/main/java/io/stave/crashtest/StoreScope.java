package io.stave.crashtest;

import static java.util.Map.entry;

import io.stave.crashtest.runner.Rule;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Restricts the kit's rules to the store under test. A workload may open other stores, whose writes, fsyncs and faults
 * prove nothing about it. Each rule on a class of the engine gets a further condition, on the path that the code works
 * on. A rule without an entry in {@link #PATHS} is rejected, so none can be forgotten.
 */
final class StoreScope {

    private static final String ENGINE = "io.stave.engine.";
    private static final String FIELD = "$0.directory.path()";
    private static final String ARGUMENT = "$1.path()";

    /** Byteman expressions for the store's directory or a file in it, by method or else by class. */
    private static final Map<String, String> PATHS = Map.ofEntries(
            entry("Engine", "$0.storage.directory.path()"),
            entry("StoreCloser", "$0.storage.directory.path()"),
            entry("backup.CheckpointTarget.fill", "$5.source.path()"),
            entry("backup.Checkpoints", FIELD),
            entry("blob.Blobs", FIELD),
            entry("changes.ChangeCursor", "$0.store.blobs.directory.path()"),
            entry("format.blob.BlobOutput", FIELD),
            entry("format.hint.RunWriter", FIELD),
            entry("format.manifest.ManifestFile", ARGUMENT),
            entry("io.PositionalChannel", "$0.path"),
            entry("io.RealDirectory", "$0.path()"),
            entry("log.ActiveLog", FIELD),
            entry("log.ActiveLog.write", "$2.directory.path()"),
            entry("log.HintProducer", FIELD),
            entry("log.Sealer", "$0.manifestEditor.directory.path()"),
            entry("log.SegmentPreallocator", FIELD),
            entry("merge.InputDeleter", "$0.store.directory.path()"),
            entry("merge.MergeOutput", "$0.context.store.directory.path()"),
            entry("merge.MergeRounds", FIELD),
            entry("merge.OutputHint", "$0.store.directory.path()"),
            entry("recovery.Recovery", FIELD),
            entry("recovery.Recovery.trim", ARGUMENT),
            entry("segments.ManifestEditor", FIELD),
            entry("segments.SegmentAppender", FIELD),
            entry("segments.SegmentAppender.create", ARGUMENT),
            entry("segments.SegmentAppender.map", ARGUMENT),
            entry("segments.SegmentWriter.finish", "file.channel.path"),
            entry("segments.StoreLock", FIELD),
            entry("segments.PinnedFiles.retain", "$1.hint.directory.path()"),
            entry("query.snapshot.Snapshots", "$0.store.directory.path()"),
            entry("write.GroupCommit", "$0.log.directory.path()"),
            entry("write.KeydirUpdater.move", "$5.hint.directory.path()"),
            entry("write.WriteQueue", "$0.groupCommit.log.directory.path()"));

    private static volatile @Nullable Path store;

    private StoreScope() {}

    /** Returns the rule with the condition that it runs for the store under test. */
    static Rule restrict(Rule rule) {
        // The kit merges only the store under test.
        if (!rule.className().startsWith(ENGINE) || rule.condition().endsWith("WriteTracer.isMerging()")) {
            return rule;
        }
        String type = rule.className().substring(ENGINE.length());
        String path = PATHS.getOrDefault(type + '.' + rule.methodName(), PATHS.get(type));
        if (path == null) {
            throw rule.invalid("StoreScope does not say how " + type + " finds its store");
        }
        return rule.onlyIf(StoreScope.class.getName() + ".contains(" + path + ")");
    }

    /** Names the store under test in a child JVM. Call it before the store is opened. */
    static void install(Path directory) {
        store = directory;
    }

    /** Called by the rules. */
    static boolean contains(Path path) {
        Path directory = store;
        return directory != null && path.startsWith(directory);
    }
}
