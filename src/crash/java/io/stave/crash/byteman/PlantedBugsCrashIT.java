package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.runner.Fault;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.RuleSet;
import io.stave.crashtest.runner.Scratch;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the suite: each of its promises is broken by a rule of {@code planted/bugs.btm}, which it must notice. */
@Tag("long")
class PlantedBugsCrashIT {

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            merges drop live records              | write fails: segment [MERGE]          | expected put .* found nothing
            merges drop every tombstone           | merge: before commit                  | expected delete .* found version
            batches lack the CONTINUES flag       | batch: large batch half written       | applied only in part
            versions restart after a crash        | recovery: after new writes            | already in use
            blobs are deleted while referenced    | blob: referenced but not acknowledged | CorruptionException.*blob
            segments are listed before they exist | roll: before MANIFEST update          | CorruptionException.*seg
            ENOSPC is a generic error             | write fails: disk full [PUT]          | expected StoreFullException, got
            writes continue after a failed fsync  | fsync fails: MANIFEST [MERGE]         | a failed store accepted write
            reads stop after a failed fsync       | fsync fails: segment [PUT]            | no more reads
            readers see half a batch              | slow batch: during keydir update      | a reader saw a batch
            lookups ignore saved tables           | slow load: before the saved table     | 'VIOLATION|although the key held'
            """)
    void plantedBugIsDetected(String bug, String test, String symptom) throws Exception {
        Experiment sound = new Plan(Rules.library(), "true")
                .experiments().stream()
                        .filter(each -> each.name().equals(test))
                        .findFirst()
                        .orElseThrow();
        List<Rule> companions = new ArrayList<>(sound.fault().companions());
        companions.addAll(new RuleSet(Rules.all()).select("planted: " + bug));
        Experiment buggy = new Experiment(
                new Fault(test, sound.fault().targets(), companions),
                sound.operation(),
                sound.hit(),
                sound.exception(),
                sound.closes());
        long seed = Long.getLong("stave.crash.seed", System.nanoTime());
        Scratch scratch = Scratch.create("planted");

        String problems =
                String.join("\n", SuiteRunner.run(buggy, scratch, seed).problems());

        assertTrue(Pattern.compile(symptom).matcher(problems).find(), () -> "seed " + seed + ": " + problems);
        scratch.delete();
    }
}
