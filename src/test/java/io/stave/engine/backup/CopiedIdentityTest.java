package io.stave.engine.backup;

import static io.stave.engine.backup.CheckpointStores.content;
import static io.stave.engine.backup.CheckpointStores.copyOf;
import static io.stave.engine.backup.CheckpointStores.key;
import static io.stave.engine.backup.CheckpointStores.write;
import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Copies of a segment or blob have one identity, whatever follows their content. */
@ExtendWith(QuietLog.class)
class CopiedIdentityTest {

    private static final CheckpointOptions FAST = CheckpointOptions.defaults().verify(false);

    private static final Options OPTIONS =
            Options.defaults().segmentLength(16 << 10).blobThreshold(10_000).mergePolicy(MergePolicy.manual());

    private static Stave open(SimulatedDirectory directory) {
        return Engine.open(directory, OPTIONS, INLINE.withImageKeys(1));
    }

    private static List<String> identities(CheckpointReport report) {
        return report.files().stream()
                .filter(file -> !file.name().equals(ManifestFile.NAME))
                .map(file -> file.name() + " " + file.identity())
                .toList();
    }

    @Test
    void identitiesSurviveCopiesAndRestoresAndEitherCopyRestores() throws IOException {
        SimulatedDirectory linked = new SimulatedDirectory();
        SimulatedDirectory copied = new SimulatedDirectory();
        CheckpointReport report;
        Map<String, String> content;
        try (Stave store = open(new SimulatedDirectory())) {
            write(store, 0, 50);
            store.put(key(-1), new byte[20_000]);
            StoreInternals.saveTables(store, table -> table < 2);
            content = content(store);
            report = StoreInternals.checkpoint(store, linked, FAST);
            assertEquals(identities(report), identities(StoreInternals.checkpoint(store, copied, FAST.link(false))));
        }

        for (SimulatedDirectory checkpoint : List.of(linked, copied, padded(copied, report))) {
            SimulatedDirectory restored = new SimulatedDirectory();
            CheckpointReport restore = Restore.copy(checkpoint, Restore.verified(checkpoint), restored, 0);
            assertEquals(identities(report), identities(restore));
            for (SimulatedDirectory directory : List.of(checkpoint, restored)) {
                try (Stave store = open(copyOf(directory))) {
                    assertEquals(content, content(store));
                    assertEquals(
                            identities(report),
                            identities(StoreInternals.checkpoint(store, new SimulatedDirectory(), FAST)));
                }
            }
        }
    }

    private static SimulatedDirectory padded(SimulatedDirectory checkpoint, CheckpointReport report)
            throws IOException {
        SimulatedDirectory padded = copyOf(checkpoint);
        for (CheckpointFile file : report.files()) {
            if (file.name().endsWith(".seg") || file.name().endsWith(".blob")) {
                try (WritableFile longer = padded.reopen(file.name())) {
                    longer.write(ByteBuffer.allocate(5000), file.length());
                }
            }
        }
        return copyOf(padded);
    }
}
