package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The crash states of a run, and how they are compared. */
class RecordingTest {

    private static final CallSite SITE = new CallSite(CallSite.Call.WRITE, "");
    private static final Recording.Moment MOMENT = new Recording.Moment(0, 0, Map.of());

    /** In a history, w is a write that completes, s an fsync, and d a call of done. */
    private static Recording recording(String history) {
        List<Recording.Report> reports = new ArrayList<>();
        int writes = 0;
        int durable = 0;
        for (int i = 0; i < history.length(); i++) {
            switch (history.charAt(i)) {
                case 'w' -> writes++;
                case 's' -> durable = writes;
                default -> reports.add(new Recording.Report(SITE, MOMENT, "", writes, durable));
            }
        }
        return new Recording(
                Collections.nCopies(writes, new Recording.Write(SITE, MOMENT, 1, "", 0, 0, 0)), reports, List.of());
    }

    /** Lists the states as writes/done, with an exclamation mark for a power cut. */
    private static String states(String history, boolean powerCuts) {
        return recording(history).states(powerCuts).stream()
                .map(state -> state.writes() + "/" + state.done() + (state.powerCut() ? "!" : ""))
                .collect(Collectors.joining(" "));
    }

    @Test
    void killPairsEachPrefixWithItsLongestList() {
        assertEquals("0/1 1/1 2/3 3/4", states("dwwddwd", false));
    }

    @Test
    void powerCutAddsNothingIfEveryWriteIsSynced() {
        assertEquals("0/0 1/1 2/2", states("wsdwsd", true));
    }

    @Test
    void powerCutStrikesAtEveryReportAndMayKeepAnyPrefixOfTheUnsyncedWrites() {
        assertEquals("0/0 1/1 2/1 3/2 4/3 0/1! 0/2! 1/2! 2/2!", states("wdwwdwsd", true));
        assertEquals("0/0 1/2 1/1!", states("wsdd", true));
    }

    @Test
    void realPowerCutCannotLoseWhatItsOwnRunHasSynced() {
        CrashState target = new CrashState(1, 1, true);

        assertEquals(target, recording("wwwd").reached(target));
        assertEquals(new CrashState(2, 1, true), recording("wwswd").reached(target));
        assertEquals(new CrashState(3, 0, false), recording("www").reached(target));
    }

    @Test
    void onlyRequestedFsyncsAndElapsedIntervalsCount() {
        SyncTracker syncs = new SyncTracker();
        syncs.synced(1);
        assertEquals(0, syncs.durable(0));

        syncs.request(2);
        syncs.request(5);
        assertEquals(0, syncs.durable(0));
        syncs.synced(4);
        assertEquals(2, syncs.durable(0));

        syncs.promiseAt(3, 100);
        assertEquals(2, syncs.durable(99));
        assertEquals(3, syncs.durable(100));
    }

    /** Each pair of characters puts a key and a value, or deletes the key if the value is a dash. */
    private static long digest(String writes) {
        ContentDigest digest = new ContentDigest();
        for (int i = 0; i < writes.length(); i += 2) {
            byte[] key = {(byte) writes.charAt(i)};
            if (writes.charAt(i + 1) == '-') {
                digest.delete(key);
            } else {
                digest.put(key, false, new byte[] {(byte) writes.charAt(i + 1)});
            }
        }
        return digest.value();
    }

    @Test
    void digestDependsOnTheContentsButNotOnTheirHistory() {
        assertEquals(digest("a1b2"), digest("b9c3a1b2c-"));
        assertEquals(0, digest("a1a-"));
        assertNotEquals(digest("a1b2"), digest("a2b1"));
    }
}
