package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.crashtest.CrashTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@link CrashTest} strikes checkpoints. The application deletes its own log once a checkpoint has replaced it. */
@Tag("long")
class CheckpointsCrashIT extends KitFixture {

    private static final byte[] ENTRY = {1};

    private enum Archiver {
        CORRECT,
        DOES_NOT_WAIT,
        IGNORES_FAILURE
    }

    private static CrashTest archiving(Archiver archiver) {
        return CrashTest.of((store, done) -> {
                    Path files = Files.createTempDirectory("application");
                    Files.write(files.resolve("log"), ENTRY);
                    store.put(ENTRY, new byte[10]);
                    done.accept(files.toString());
                    CompletableFuture<CheckpointReport> pending = store.checkpointAsync(
                            files.resolve("archive"),
                            CheckpointOptions.defaults().verify(false));
                    switch (archiver) {
                        case CORRECT -> pending.join();
                        case IGNORES_FAILURE ->
                            pending.exceptionally(failure -> null).join();
                        case DOES_NOT_WAIT -> {}
                    }
                    Files.delete(files.resolve("log"));
                    pending.join();
                })
                .seed(1);
    }

    private static void entryIsInTheLogOrArchived(Stave store, List<String> done) {
        if (done.isEmpty() || Files.exists(Path.of(done.get(0), "log"))) {
            return;
        }
        Path archive = Path.of(done.get(0), "archive");
        assertTrue(Files.exists(archive.resolve("MANIFEST")), "the log was dropped without a checkpoint");
        try (ReadOnlyStave archived = Stave.openReadOnly(archive)) {
            assertTrue(archived.contains(ENTRY));
        }
    }

    @Test
    void logThatIsDroppedBeforeTheCheckpointHasCompletedIsFound() {
        String message = failure(
                archiving(Archiver.DOES_NOT_WAIT).only("checkpoint 1 held back"),
                CheckpointsCrashIT::entryIsInTheLogOrArchived);

        assertFinds(
                "(?s)dropped without a checkpoint.*holding back the checkpoint\\s+at \\S+CheckpointsCrashIT", message);
    }

    @Test
    void ignoredFailureOfACheckpointIsFound() {
        String message = failure(
                archiving(Archiver.IGNORES_FAILURE).only("checkpoint 1 fails"),
                CheckpointsCrashIT::entryIsInTheLogOrArchived);

        assertFinds(
                "(?s)dropped without a checkpoint.*checkpoint that failed began\\s+at \\S+CheckpointsCrashIT", message);
    }

    @Test
    void correctVersionPasses() {
        archiving(Archiver.CORRECT).only("replay,checkpoint").verify(CheckpointsCrashIT::entryIsInTheLogOrArchived);

        assertFinds("checkpoint 1 held back .* yes", printed);
        assertFinds("checkpoint 1 fails .* yes", printed);
    }

    @Test
    void checkpointThatEndsBeforeItsFaultIsNotAFailure() {
        CrashTest.of((store, done) -> {
                    store.put(ENTRY, new byte[10]);
                    store.checkpointAsync(Files.createTempFile("not", "a directory"), CheckpointOptions.defaults())
                            .exceptionally(failure -> null)
                            .join();
                })
                .only("checkpoint 1 fails,after write 1")
                .verify(ANYTHING);

        assertFinds("checkpoint 1 fails .* not reached", printed);
    }
}
