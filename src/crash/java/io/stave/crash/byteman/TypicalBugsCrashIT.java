package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.CrashTest;
import java.time.Duration;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * {@link CrashTest} finds each bug of the {@link SampleApplication}s, and passes their correct versions. The runs have
 * no time budget, so they try only what every default run tries, on any machine and with any seed.
 */
@Tag("long")
class TypicalBugsCrashIT extends KitFixture {

    private static CrashTest smallestRun(CrashTest.Workload workload) {
        return CrashTest.of(workload).budget(Duration.ZERO).seed(1);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            JOB_QUEUE             | after write 2       | killed after the write
            SWALLOWED_FAILURE     | write 31 fails      | the write that failed began
            UNAWAITED_FUTURE      | write 1 held back   | killed while holding back the write
            IGNORED_FAILED_FUTURE | write 1 fails       | the write that failed began
            WRITE_BEHIND          | write 1 held back   | killed while holding back the write
            MISSING_SYNC          | power cut at done 1 | the power was cut at the call of done
            """)
    void injectedFaultFindsTheBugWithoutTheReplay(SampleApplication application, String fault, String blame) {
        assertFound(buggy(application).replay(false), application, fault, blame);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            LAYERED_TRANSFER     | 2 | replay after write 172       | killed after the write
            SKIPPED_SYNC         | 3 | replay power cut at done 138 | the power was cut at the call of done
            FAILURE_BEHIND_PROXY | 4 | write 31 fails               | the write that failed began
            """)
    void defaultRunFindsOneBadOperationAmongMany(SampleApplication application, long seed, String fault, String blame) {
        assertFound(buggy(application).seed(seed), application, fault, blame);
    }

    private static CrashTest buggy(SampleApplication application) {
        CrashTest test = smallestRun((store, done) -> application.run(store, done, true));
        return application.name().endsWith("_SYNC") ? test.powerCuts() : test;
    }

    private static void assertFound(CrashTest test, SampleApplication application, String fault, String blame) {
        String message = failure(test, SampleApplication::checkAll);

        String expected = "(?s)FAILED " + fault + "\\s+the check failed.*" + blame + "(\\s+at \\S+)*?\\s+at "
                + Pattern.quote(application.getClass().getName()) + ".*";
        assertTrue(message.matches(expected), message);
    }

    @Test
    void correctVersionsPass() {
        smallestRun((store, done) -> {
                    for (SampleApplication application : SampleApplication.values()) {
                        application.run(store, done, false);
                    }
                })
                .powerCuts()
                .verify(SampleApplication::checkAll);
    }
}
