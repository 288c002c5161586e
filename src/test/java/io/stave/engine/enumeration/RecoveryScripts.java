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
    private static void unforced(ScriptedStore life) {
        life.open();
        life.put(0, 60);
        life.put(1, 3200);
        life.promise(Durability.OS);
        life.put(0, 900);
        life.delete(1);
        life.put(2, 60);
    }

    /** Keeps the first bytes of the last write and everything before it. */
    private static CrashState torn(ScriptedStore life, int bytes) {
        return CrashState.torn(life.lastOperation(), bytes);
    }

    private static void goOn(ScriptedStore life) {
        life.promise(Durability.SYNC);
        life.open();
        life.put(3, 60);
        life.delete(0);
        life.put(1, 40);
    }

    static void tornTail(ScriptedStore life) throws IOException {
        unforced(life);
        life.put(3, 700);
        life.crash(torn(life, 600));
        goOn(life);
        life.close();
    }

    static void nothingBehindTheHeader(ScriptedStore life) throws IOException {
        life.open();
        life.put(0, 60);
        life.promise(Durability.OS);
        life.put(1, 3900);
        life.put(2, 3900);
        life.crash(torn(life, 10));
        goOn(life);
    }

    /** Several unsealed segments; the first is truncated, so the others are dropped. */
    static void cutInFrontOfOthers(ScriptedStore life) throws IOException {
        life.openWithSealerHeld();
        life.put(0, 1700);
        life.put(1, 1700);
        life.promise(Durability.OS);
        life.put(0, 1500);
        int lost = life.lastOperation();
        life.put(2, 60);
        life.put(3, 3000);
        life.put(4, 1700);
        life.delete(1);
        life.crash(CrashState.without(lost));
        goOn(life);
    }

    /** Several intact unsealed segments. */
    static void wholeAndUnsealed(ScriptedStore life) throws IOException {
        life.openWithSealerHeld();
        life.put(0, 1700);
        life.put(1, 1700);
        life.put(0, 1500);
        life.put(2, 2000);
        life.put(3, 1700);
        life.delete(1);
        life.crash(CrashState.everything());
        goOn(life);
    }

    /** A merge was about to commit, leaving orphaned outputs and an uninstalled MANIFEST. */
    static void orphans(ScriptedStore life) throws IOException {
        MergeScripts.all(life);
        life.put(1, 60);
        life.delete(2);
        life.crashInMerge(27, CrashState.everything());
        goOn(life);
    }

    static void lostHint(ScriptedStore life) throws IOException {
        unforced(life);
        life.close();
        life.spoilHint(true);
        goOn(life);
    }

    static void spoiltHint(ScriptedStore life) throws IOException {
        unforced(life);
        life.close();
        life.spoilHint(false);
        goOn(life);
    }

    /** While the keydir is loading, writes replace and delete keys, including a blob, that are in pending hints. */
    static void writesWhileLoading(ScriptedStore life) throws IOException {
        life.open();
        life.put(0, 1700);
        life.put(4, 5000);
        life.put(1, 3000);
        life.put(2, 3000);
        life.delete(0);
        life.close();
        life.openDeferred();
        life.compareAndSet(1, 60, true);
        life.loadHint();
        life.promise(Durability.OS);
        life.delete(2);
        life.put(4, 60);
        life.finishLoad();
        life.merge();
    }

    /** The store is closed, and then killed, before its keydir is loaded. A damaged hint is repaired at the end. */
    static void stoppedWhileLoading(ScriptedStore life) throws IOException {
        unforced(life);
        life.close();
        life.openDeferred();
        life.delete(0);
        life.close();
        life.spoilHint(false);
        life.openDeferred();
        life.put(1, 60);
        life.kill();
        life.openDeferred();
        life.finishLoad();
    }

    /** The process dies but the machine stays up, so recovery builds on unsynced data. */
    static void killed(ScriptedStore life) throws IOException {
        unforced(life);
        life.kill();
        goOn(life);
        life.kill();
        life.open();
    }

    static void killedUnsealed(ScriptedStore life) throws IOException {
        life.openWithSealerHeld();
        life.put(0, 1700);
        life.put(1, 1700);
        life.promise(Durability.OS);
        life.put(0, 1500);
        life.put(2, 60);
        life.put(3, 3000);
        life.put(4, 1700);
        life.delete(1);
        life.kill();
        goOn(life);
    }
}
