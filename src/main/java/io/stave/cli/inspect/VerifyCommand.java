package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.cli.common.Inspection;
import io.stave.cli.terminal.Progress;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Terminal;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

/** {@code stave verify}: the whole store. */
@Command(
        name = "verify",
        header = "Verify a whole store: every checksum, every hint, the index.",
        description = {
            "",
            "Reads the MANIFEST, every record of every segment, every hint and every chunk of every large"
                    + " value. Then checks that the index of keys (the keydir) that an open would load agrees with"
                    + " the records. Takes no lock: other processes may write and merge meanwhile. Exits with 3 if"
                    + " anything is damaged.",
            ""
        },
        footer = {"", "Examples:", "  stave verify my-store", "  stave verify --json my-store | jq .anomalies"})
public final class VerifyCommand extends Inspection<Verification> {

    /** Writes to a terminal. */
    public VerifyCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected Verification find(Progress progress) throws IOException {
        try (StoreView view = StoreView.open(store())) {
            progress.begin("verifying segments and hints");
            Verification files = new StoreCheck(view, true, true, progress).run(null);
            List<Anomaly> anomalies = new ArrayList<>(files.anomalies());
            Verification.Keydir keydir;
            BlobFindings blobs;
            BlobsInspector look = new BlobsInspector(view.directory());
            try (ReadOnlyStave store = openReadOnly(progress)) {
                keydir = keydir(view, store, anomalies, progress);
                blobs = look.verify(store, anomalies, progress);
            } catch (CorruptionException e) {
                if (anomalies.stream().noneMatch(found -> found.file().equals(e.file()))) {
                    anomalies.add(Anomaly.of(e, false));
                }
                keydir = null;
                blobs = look.files();
            }
            return new Verification(
                    files.store(), files.generation(), files.segments(), keydir, blobs, List.copyOf(anomalies));
        }
    }

    private static Verification.@Nullable Keydir keydir(
            StoreView view, ReadOnlyStave store, List<Anomaly> anomalies, Progress progress) {
        progress.begin("comparing the keydir with all records");
        Verification.Keydir keydir = KeydirCheck.compare(view, store);

        boolean damaged = anomalies.stream().anyMatch(found -> found.severity() == Anomaly.Severity.DATA_LOST);
        if (!damaged && (keydir.wrong() > 0 || keydir.keys() != keydir.expected())) {
            anomalies.add(Anomaly.keydir(keydir));
        }
        // Of damaged segments a keydir knows more than can be read: that says nothing about it.
        return damaged ? null : keydir;
    }

    @Override
    protected void show(Verification found, ReportPrinter printer) {
        found.show(printer);
    }
}
