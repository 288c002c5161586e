package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.cli.common.ReportingCommand;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import io.stave.engine.recovery.OrphanFiles;
import io.stave.engine.recovery.StrayFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

/** {@code stave verify}: verifies a whole store. */
@Command(
        name = "verify",
        header = "Verify a whole store: every checksum, every hint, the index.",
        description = {
            "",
            "Checks that no file is newer than the MANIFEST, and reads every record of every segment, every hint, the keydir image and every chunk of every large"
                    + " value. Then checks that the keydir (the in-memory index) that recovery would load agrees with"
                    + " the records. Takes no lock: other processes may write and merge meanwhile. Names the keys of damaged records, and exits with 3 if anything is damaged.",
            ""
        },
        footer = {"", "Examples:", "  stave verify my-store", "  stave verify --json my-store | jq .anomalies"})
public final class VerifyCommand extends ReportingCommand<VerifyResult> {

    public VerifyCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected VerifyResult find(ProgressReporter progress) throws IOException {
        try (StoreView view = StoreView.open(store())) {
            progress.begin("verifying segments and hints");
            VerifyResult files = new StoreCheck(view, true, true, progress).run(null);
            List<Anomaly> anomalies = new ArrayList<>(files.anomalies());
            try {
                List<String> orphans = OrphanFiles.check(view.directory(), view.manifest());
                new StrayFiles(view.directory(), view.manifest(), orphans)
                        .list()
                        .forEach(name -> anomalies.add(Anomaly.stray(name)));
            } catch (CorruptionException e) {
                anomalies.add(0, Anomaly.unlisted(view.directory(), e));
            }
            ImageFindings image = ImageFindings.find(view.directory(), anomalies);
            VerifyResult.KeydirResult keydir;
            BlobFindings blobs;
            BlobsInspector look = new BlobsInspector(view.directory());
            try (ReadOnlyStave store = openReadOnly(progress)) {
                keydir = keydir(view, store, anomalies, progress);
                blobs = look.verify(store, anomalies, progress);
            } catch (CorruptionException e) {
                if (anomalies.stream().noneMatch(found -> found.file().equals(e.file()))) {
                    anomalies.add(Anomaly.of(view.directory(), e, false));
                }
                keydir = null;
                blobs = look.files();
            }
            return new VerifyResult(
                    files.store(), files.generation(), files.segments(), keydir, image, blobs, List.copyOf(anomalies));
        }
    }

    private static VerifyResult.@Nullable KeydirResult keydir(
            StoreView view, ReadOnlyStave store, List<Anomaly> anomalies, ProgressReporter progress) {
        progress.begin("comparing the keydir with all records");
        VerifyResult.KeydirResult keydir = KeydirCheck.compare(view, store);

        boolean damaged = anomalies.stream().anyMatch(Anomaly::stopsScans);
        if (!damaged && (keydir.wrong() > 0 || keydir.keys() != keydir.expected())) {
            anomalies.add(Anomaly.keydir(keydir));
        }
        // The keydir may refer to unreadable records in damaged segments, so the comparison would be meaningless.
        return damaged ? null : keydir;
    }

    @Override
    protected void show(VerifyResult found, ReportPrinter printer) {
        found.show(printer);
    }
}
