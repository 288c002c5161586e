package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WatchdogTest {

    private static final long MILLI = 1_000_000;

    /** The workload uses CPU time and writes at the given rates per second, until it blocks. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # CPU ms | writes | blocks at | stopped at | as
            1000     | 5      | 0         | 30         | hangs
            1000     | 5      | 20        | 50         | hangs
            2000     | 5      | 20        | 50         | hangs
            1000     | 0      | 999       | 30         | still running
            2000     | 5      | 999       | 30         | still running
            250      | 0      | 999       | 120        | still running
            10       | 1      | 999       | 150        | still running
            """)
    void onlyAnIdleWorkloadHangs(long cpuMillis, long writes, long blocksAt, long stoppedAt, String expected) {
        Watchdog watchdog = new Watchdog(Duration.ofSeconds(30), new Watchdog.Sample(0, 0, 0));
        String verdict = null;
        long second = 0;
        while (verdict == null && second < 999) {
            long active = Math.min(++second, blocksAt);
            long cpu = active * cpuMillis + (second - active) * 10;
            verdict = watchdog.check(new Watchdog.Sample(second * 1000 * MILLI, cpu * MILLI, active * writes));
        }
        assertTrue(second == stoppedAt && verdict != null && verdict.contains(expected), second + ": " + verdict);
    }
}
