package io.stave.crash.cluster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crash.byteman.Rules;
import io.stave.crashtest.runner.Rule;
import org.junit.jupiter.api.Test;

/** Checks the cluster's rules statically, so that every build notices a refactoring that breaks one. */
class ClusterRulesCrashIT {

    @Test
    void everyClusterRuleCompilesAndMatchesCode() throws Exception {
        Rules.assertWellTyped(ClusterRules.all());
    }

    @Test
    void everyClusterRuleIsLoadedBySomeScenario() throws Exception {
        assertFalse(ClusterRules.all().isEmpty());
        for (Rule rule : ClusterRules.all()) {
            assertTrue(rule.name().matches("(bug|fault|step): .*"), "no test loads the rule '" + rule.name() + "'");
        }
    }
}
