package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crashtest.runner.Byteman;
import io.stave.crashtest.runner.Rule;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks statically that all rules of the kit are restricted to the store under test. */
class StoreScopeTest {

    @Test
    void everyRuleOnTheEngineIsRestrictedAndCompiles() throws Exception {
        Faults faults = Faults.load(List.of(), "", true);
        List<Rule> rules = Stream.of(
                        faults.tracing(), faults.recording(), faults.templates().values(), faults.builtIn())
                .flatMap(Collection::stream)
                .filter(rule -> rule.header().contains("io.stave.engine."))
                .filter(rule -> !rule.name().equals("trace: merge every segment"))
                .toList();

        rules.forEach(rule -> assertTrue(rule.condition().contains("StoreScope.contains("), rule::name));
        assertEquals(Map.of(), Byteman.typeErrors(rules, System.getProperty("java.class.path")));
    }

    @Test
    void ruleOnAClassWithoutAKnownStoreIsRejected() {
        String script = "RULE new\nCLASS io.stave.engine.New\nMETHOD run\nIF TRUE\nDO killJVM()\nENDRULE";
        Rule rule = Rule.parse(Path.of("a.btm"), script).get(0);

        assertThrows(IllegalArgumentException.class, () -> StoreScope.restrict(rule));
    }
}
