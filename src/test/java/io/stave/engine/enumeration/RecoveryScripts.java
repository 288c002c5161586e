package io.stave.engine.enumeration;

import io.stave.Durability;
import io.stave.engine.io.CrashState;
import java.io.IOException;

/** Crash test scripts that start by recovering from an earlier crash. */
final class RecoveryScripts {

    private RecoveryScripts() {}

    /**
     * The common prelude of these scripts. The crash that follows tears the last put and keeps everything before it.
     */
    private static void unsynced(ScriptedStore script) {
        script.open();
        script.put(0, 60);
        script.put(1, 3200);
        script.useDurability(Durability.OS);
        script.put(0, 900);
        script.delete(1);
        script.put(2, 60);
    }

    /** Keeps the first bytes of the last write and everything before it. */
    private static CrashState torn(ScriptedStore script, int bytes) {
        return CrashState.torn(script.lastOperation(), bytes);
    }

    private static void continueWriting(ScriptedStore script) {
        script.useDurability(Durability.SYNC);
        script.open();
        script.put(3, 60);
        script.delete(0);
        script.put(1, 40);
    }

    static void tornTail(ScriptedStore script) throws IOException {
        unsynced(script);
        script.put(3, 700);
        script.crash(torn(script, 600));
        continueWriting(script);
        script.close();
    }

    static void headerOnly(ScriptedStore script) throws IOException {
        script.open();
        script.put(0, 60);
        script.useDurability(Durability.OS);
        script.put(1, 3900);
        script.put(2, 3900);
        script.crash(torn(script, 10));
        continueWriting(script);
    }

    /** Several unsealed segments; the first is truncated, so the others are dropped. */
    static void tornEarlierSegment(ScriptedStore script) throws IOException {
        script.openWithSealerHeld();
        script.put(0, 1700);
        script.put(1, 1700);
        script.useDurability(Durability.OS);
        script.put(0, 1500);
        int lost = script.lastOperation();
        script.put(2, 60);
        script.put(3, 3000);
        script.put(4, 1700);
        script.delete(1);
        script.crash(CrashState.without(lost));
        continueWriting(script);
    }

    /** Several intact unsealed segments. */
    static void intactUnsealed(ScriptedStore script) throws IOException {
        script.openWithSealerHeld();
        script.put(0, 1700);
        script.put(1, 1700);
        script.put(0, 1500);
        script.put(2, 2000);
        script.put(3, 1700);
        script.delete(1);
        script.crash(CrashState.everything());
        continueWriting(script);
    }

    /** A merge was about to commit, leaving orphaned outputs and an uninstalled MANIFEST. */
    static void orphans(ScriptedStore script) throws IOException {
        MergeScripts.all(script);
        script.put(1, 60);
        script.delete(2);
        script.killInMerge();
        continueWriting(script);
    }

    static void lostHint(ScriptedStore script) throws IOException {
        unsynced(script);
        script.close();
        script.corruptHint(true);
        continueWriting(script);
    }

    static void corruptedHint(ScriptedStore script) throws IOException {
        unsynced(script);
        script.close();
        script.corruptHint(false);
        continueWriting(script);
    }

    /** While the keydir is loading, writes replace and delete keys, including a blob, that are in saved tables. */
    static void writesWhileLoading(ScriptedStore script) throws IOException {
        script.open();
        script.put(0, 1700);
        script.put(4, 5000);
        script.put(1, 3000);
        script.put(2, 3000);
        script.saveTablesOf(0, 1, 2, 4);
        script.delete(0);
        script.crash(CrashState.everything());
        script.openDeferred();
        script.compareAndSet(1, 60, true);
        script.useDurability(Durability.OS);
        script.delete(2);
        script.put(4, 60);
        script.finishLoad();
        script.merge();
    }

    /** The store is closed, and then killed, before its keydir is loaded. A damaged hint is repaired at the end. */
    static void stoppedWhileLoading(ScriptedStore script) throws IOException {
        unsynced(script);
        script.saveTablesOf(0, 1);
        script.close();
        script.openDeferred();
        script.delete(0);
        script.close();
        script.corruptHint(false);
        script.openDeferred();
        script.put(1, 60);
        script.kill();
        script.openDeferred();
        script.finishLoad();
    }

    /** The process dies but the machine stays up, so recovery builds on unsynced data. */
    static void killed(ScriptedStore script) throws IOException {
        unsynced(script);
        script.kill();
        continueWriting(script);
        script.kill();
        script.open();
    }

    static void killedUnsealed(ScriptedStore script) throws IOException {
        script.openWithSealerHeld();
        script.put(0, 1700);
        script.put(1, 1700);
        script.useDurability(Durability.OS);
        script.put(0, 1500);
        script.put(2, 60);
        script.put(3, 3000);
        script.put(4, 1700);
        script.delete(1);
        script.kill();
        continueWriting(script);
    }
}
