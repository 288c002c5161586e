package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.runner.Outcome;
import io.stave.crashtest.runner.Report;
import io.stave.crashtest.runner.Rule;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Parsing, selection and reporting of the Byteman suite, without child JVMs. */
class SuiteTest {

    private static final String SCRIPT = rule("merge: a", "", "killJVM()")
            + rule("merge: a b", "", "delay(5)")
            + rule("fsync", "# with: jdk\n# expect: StoreFailedException from PUT MERGE@2", "flag(1)")
            + rule("jdk", "", "THROW new java.io.IOException()");

    private static String rule(String name, String settings, String action) {
        return "RULE %s\n%s\nCLASS io.stave.Foo\nMETHOD bar(int)\nAT CALL force\nIF TRUE\nDO %s\nENDRULE\n"
                .formatted(name, settings, action);
    }

    private static Plan plan(String script, @Nullable String selector) {
        return new Plan(Rule.parse(Path.of("dir", "new.btm"), script), selector);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            true            | merge: a, merge: a b, fsync [PUT], fsync [MERGE@2]
            new.btm         | merge: a, merge: a b, fsync [PUT], fsync [MERGE@2]
            MERGE:          | merge: a, merge: a b
            merge: a        | merge: a
            jdk, merge: a b | merge: a b, fsync [PUT], fsync [MERGE@2]
            """)
    void ruleSelectorPicksTheMatchingTestCases(String selector, String expected) {
        List<Experiment> experiments = plan(SCRIPT, selector).experiments();
        assertEquals(
                expected,
                String.join(", ", experiments.stream().map(Experiment::name).toList()));
    }

    @Test
    void ruleSelectorThatMatchesNothingIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> plan(SCRIPT, "merge: a,marge"));
    }

    @Test
    void partialRunReportsHowManyRulesItCovers() {
        assertEquals("all 4 rules", plan(SCRIPT, "true").scope());
        assertEquals("2 of 4 rules, selected by 'fsync'", plan(SCRIPT, "fsync").scope());
        assertTrue(plan(SCRIPT, null).scope().startsWith("a SAMPLE of 1 of 4 rules"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            '# durign: close'           | unknown setting
            '# during: closing'         | does not match
            '# hit: 0'                  | does not match
            '# with: missing'           | unknown rule
            '# expect: nothing from GO' | unknown operation
            '# expect: any from PUT'    | must be expected to throw
            '# expect: PUT'             | EXCEPTION from OPERATION
            RULE nested                 | no ENDRULE
            """)
    void invalidRuleSettingIsRejected(String setting, String message) {
        String script = SCRIPT + rule("bad", setting, "killJVM()");
        String actual = assertThrows(IllegalArgumentException.class, () -> plan(script, "fsync"))
                .getMessage();
        assertTrue(actual.contains(message), actual);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            bar            | AT ENTRY       | Foo.bar entry
            bar            | ''             | Foo.bar entry
            void bar(a, b) | AFTER CALL baz | Foo.bar after baz
            """)
    void locationSummarizesTheInjectionPoint(String method, String point, String expected) {
        String text = "RULE a\nCLASS ^io.stave.Foo\nMETHOD %s\n%s\nIF TRUE\nDO killJVM()\nENDRULE";
        assertEquals(
                expected,
                plan(text.formatted(method, point), "a").rules().get(0).location());
    }

    @Test
    void settingOutsideARuleIsRejected() {
        assertThrows(IllegalArgumentException.class, () -> plan("# during: close\n" + SCRIPT, "true"));
    }

    @Test
    void ruleThatNoTestRunsFailsTheFullRun() {
        Plan plan = plan(rule("orphan", "# with: orphan", "killJVM()"), "true");
        Report report = plan.report(1);
        assertEquals(plan.rules(), report.notRun());
        assertTrue(report.render(Duration.ZERO).matches("(?s).*orphan.*NOT RUN.*FAILED: 0 of 1 rules fired.*"));
    }

    @Test
    void reportShowsLostWritesAndHowToRepeatTheFailure() {
        Plan plan = plan(SCRIPT, "merge: a");
        Report report = plan.report(7);
        Experiment experiment = plan.experiments().get(0);
        report.add(
                new Outcome(experiment.fault(), Set.copyOf(plan.rules()), 1200, OptionalLong.of(3), List.of("key 1")));
        assertEquals("""
                Byteman suite: 1 of 4 rules, selected by 'merge: a'

                RULE      WHERE                 FAULT  FIRED  ACKED  LOST  RESULT
                merge: a  Foo.bar before force  kill   yes    1,200     3  FAILED

                FAILED merge: a
                  key 1
                  repeat with: mvn verify -Dbyteman='merge: a' -Dstave.crash.seed=7

                FAILED: 1 of 1 rules fired, 0 of 1 tests passed, 1,200 writes acknowledged, 3 lost (2 s, seed 7)
                """, report.render(Duration.ofSeconds(2)));
    }
}
