package io.stave.crashtest.runner;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ApplicationReportTest {

    private final RuleSet rules = new RuleSet(Rule.parse(
            Path.of("a.btm"),
            rule("kill", "", "killJVM()")
                    + rule("fsync", "# with: jdk", "flag(1)")
                    + rule("jdk", "# fault: EIO", "THROW new java.io.IOException()")));
    private final List<Fault> faults =
            rules.targets().stream().map(rules::fault).toList();

    private static String rule(String name, String settings, String action) {
        return "RULE %s\n%s\nCLASS Foo\nMETHOD bar\nIF TRUE\nDO %s\nENDRULE\n".formatted(name, settings, action);
    }

    private Outcome outcome(int fault, String... problems) {
        Fault chosen = faults.get(fault);
        return new Outcome(chosen, Set.copyOf(chosen.rules()), 2, OptionalLong.empty(), List.of(problems));
    }

    private String render(Outcome... outcomes) {
        Report report = Report.ofApplication("ShopTest#orders", faults, false, 7);
        List.of(outcomes).forEach(report::add);
        return report.render(Duration.ZERO);
    }

    @Test
    void sampleSaysSoInItsFirstLineAndLabelsWhatDidNotRun() {
        assertEquals("""
                Crash test: ShopTest#orders (every kind of fault was tried; the time budget left 1 of 2 faults \
                not run; only("") runs all)

                RULE   WHERE          FAULT  FIRED  ACKED  LOST  RESULT
                kill   Foo.bar entry  kill   yes        2     -  ok
                fsync  Foo.bar entry  EIO    NO         0     -  NOT RUN

                PASSED: 1 of 2 rules fired, 1 of 1 tests passed, 2 writes acknowledged (0 s, seed 7)
                """, render(outcome(0)));
    }

    @Test
    void completeRunAndFailedRunAreNoSamples() {
        assertTrue(render(outcome(0), outcome(1)).startsWith("Crash test: ShopTest#orders\n"));
        assertTrue(render(outcome(0, "lost")).startsWith("Crash test: ShopTest#orders (the first failure left 1 of 2"));
    }

    @Test
    void failedRunCountsTheFaultsThatDidNotRunButOmitsTheirRows() {
        String report = render(outcome(0, "lost"));

        assertTrue(report.contains("left 1 of 2 faults not run") && report.contains("\nkill "), report);
        assertFalse(report.contains("fsync") || report.contains("NOT RUN"), report);
    }

    @Test
    void repeatCommandNamesMavenOnlyUnderMaven() {
        assertEquals(
                "FAILED kill\n  lost\n  repeat with: mvn test -Dtest='T#m' -Dbyteman='kill' -Dstave.crash.seed=7",
                Report.ofApplication("T#m", faults, true, 7).describeFailure(outcome(0, "lost")));
        assertEquals(
                "FAILED kill\n  lost\n  repeat with: .only(\"kill\").seed(7L), or -Dbyteman='kill' -Dstave.crash.seed=7"
                        + " for the test's JVM",
                Report.ofApplication("T#m", faults, false, 7).describeFailure(outcome(0, "lost")));
    }
}
