package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.runner.Outcome;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Scratch;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks all rules statically, so that every build notices a refactoring that breaks one, and checks that the suite
 * fails when it should.
 */
class RulesCrashIT {

    @Test
    void everyBytemanRuleCompilesAndMatchesCode() throws Exception {
        Rules.assertWellTyped(Rules.all());
    }

    @Tag("long")
    @Test
    void bytemanRuleForAMissingMethodIsReported() throws Exception {
        String text = "RULE %s\nCLASS io.stave.engine.Engine\nMETHOD %s\nIF TRUE\nDO killJVM()\nENDRULE\n";
        List<Rule> rules =
                Rule.parse(Path.of("a.btm"), text.formatted("good", "close") + text.formatted("stale", "renamed"));
        assertEquals(List.of(rules.get(1)), List.copyOf(Rules.typeErrors(rules).keySet()));
    }

    @Tag("long")
    @Test
    void bytemanRuleThatNeverFiresFailsItsTest() throws Exception {
        Outcome outcome = run("""
                RULE unreachable
                # during: close
                CLASS io.stave.engine.Engine
                METHOD close
                IF FALSE
                DO killJVM()
                ENDRULE
                """);
        assertEquals(Set.of(), outcome.fired());
        assertTrue(outcome.problems().get(0).startsWith("rule 'unreachable' never fired"), outcome::toString);
    }

    @Tag("long")
    @Test
    void writesLostToAnInjectedBugAreCounted() throws Exception {
        Outcome outcome = run("""
                RULE bug: merges drop records
                # every: 1
                # expect: StoreIOException from MERGE
                CLASS io.stave.engine.merge.MergeJob
                METHOD append
                IF TRUE
                DO RETURN
                ENDRULE
                """);
        assertFalse(outcome.passed());
        assertTrue(outcome.lost().orElse(0) > 0, outcome::toString);
    }

    private static Outcome run(String script) throws Exception {
        Plan plan = new Plan(Rule.parse(Path.of("a.btm"), script), "true");
        Scratch scratch = Scratch.create("byteman");
        try {
            return SuiteRunner.run(plan.experiments().get(0), scratch, 1);
        } finally {
            scratch.delete();
        }
    }
}
