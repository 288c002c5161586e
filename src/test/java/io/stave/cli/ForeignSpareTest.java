package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A repair takes a record from an unlisted segment only if it is the lost one (I21). */
@ExtendWith(QuietLog.class)
class ForeignSpareTest {
    private SampleStore ours;
    private SampleStore theirs;
    private SampleStore beforeMerge;

    @BeforeEach
    void forkAndMerge(@TempDir Path directory) throws IOException {
        ours = new SampleStore(directory.resolve("ours"));
        ours.open().close();
        theirs = ours.copy("theirs");
        write(ours, "mine", "OURS");
        beforeMerge = ours.copy("before");
        try (Stave store = ours.open()) {
            store.merge();
        }
    }

    private static void write(SampleStore sample, String key, String value) {
        try (Stave store = sample.open()) {
            sample.put(store, key, "garbage");
            sample.put(store, key, value);
        }
    }

    private String repairWith(SampleStore source, boolean olderRelease, String loss) throws IOException {
        if (olderRelease) {
            source.downgrade();
        }
        Path damaged = ours.damage(".seg", "OURS");
        if (loss.equals("file")) {
            Files.delete(damaged);
        } else if (loss.equals("records")) {
            Files.write(damaged, Arrays.copyOf(Files.readAllBytes(damaged), SegmentHeader.LENGTH));
        }
        ours.copyIn(source.fileWith(".seg", "garbage"));
        return ours.run(0, "repair");
    }

    @ParameterizedTest
    @CsvSource({"hers, false, bit", "mine, false, file", "hers, true, file", "mine, true, bit"})
    void recordOfAnotherCopyIsNotTaken(String theirKey, boolean olderRelease, String loss) throws IOException {
        write(theirs, theirKey, "THEM");

        assertContains("lost in total 1 key", repairWith(theirs, olderRelease, loss));

        ours.expected.clear();
        ours.assertIntact();
    }

    @ParameterizedTest
    @CsvSource({"false, bit, false", "false, file, false", "true, bit, false", "true, file, true"})
    void ownRecordIsTaken(boolean olderRelease, String loss, boolean unconfirmed) throws IOException {
        String report = repairWith(beforeMerge, olderRelease, loss);

        assertEquals(unconfirmed, report.contains("unconfirmed"), report);
        ours.assertIntact();
    }

    @Test
    void writeInATornTailConfirmsNothing() throws IOException {
        try (Stave store = ours.open()) {
            store.apply(new Batch()
                    .put(SampleStore.bytes("other"), SampleStore.bytes("TORN"))
                    .put(SampleStore.bytes("mine"), SampleStore.bytes("LATE")));
            ours = ours.copy("crashed");
        }
        Path log = ours.damage(".seg", "TORN");
        String content = Files.readString(log, ISO_8859_1);
        Files.writeString(log, content.substring(0, content.indexOf("LATE") + 4), ISO_8859_1); // before any sync marker

        assertContains("unconfirmed", repairWith(beforeMerge, true, "records"));
        ours.assertIntact();
    }

    @Test
    void rebuildDoesNotContinueTheLogWithThatOfAnotherCopy() throws IOException {
        theirs = ours.copy("fork");
        ours.fill("a");
        try (Stave store = theirs.open()) {
            theirs.fill(store, "a");
            theirs.fill(store, "b");
        }
        for (Path segment : theirs.files(".seg")) {
            if (!Files.exists(ours.path.resolve(segment.getFileName()))) {
                ours.copyIn(segment);
            }
        }
        Files.delete(ours.path.resolve("MANIFEST"));

        assertContains("mixes two copies", ours.run(3, "repair"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void rebuildDoesNotMixTwoLogs(boolean merged) throws IOException {
        try (Stave store = theirs.open()) {
            for (int i = 0; i < 10; i++) {
                store.beginUpload(SampleStore.bytes("uses a file id")).abort();
            }
        }
        write(theirs, "hers", "THEM");
        SampleStore target = merged ? ours : beforeMerge;
        target.copyIn(theirs.fileWith(".seg", "THEM"));
        Files.delete(target.path.resolve("MANIFEST"));

        assertContains("mixes two copies", target.run(3, "repair"));
    }
}
