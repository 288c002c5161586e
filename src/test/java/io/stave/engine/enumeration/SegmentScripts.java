package io.stave.engine.enumeration;

import io.stave.Durability;

/** Crash test scripts for creating, rolling and sealing segments and for writing hints. */
final class SegmentScripts {

    private SegmentScripts() {}

    static void roll(ScriptedStore script) {
        script.open();
        script.put(0, 1700);
        script.put(1, 1700);
        script.put(0, 1700);
        script.delete(1);
        script.put(2, 60);
        script.put(3, 3500);
        script.put(1, 1200);
    }

    static void rollUnsynced(ScriptedStore script) {
        script.open();
        script.useDurability(Durability.OS);
        script.put(0, 1200);
        script.put(1, 1200);
        script.delete(0);
        script.put(2, 2600);
        script.put(0, 900);
        script.put(3, 2600);
        script.useDurability(Durability.SYNC);
        script.put(1, 60);
    }

    /**
     * The sealer is blocked, so unsealed segments pile up, of which only the first is synced. Then one write syncs
     * everything before it.
     */
    static void unsealed(ScriptedStore script) {
        script.openWithSealerHeld();
        script.put(0, 1700);
        script.put(1, 1700);
        script.useDurability(Durability.OS);
        script.put(0, 1500);
        script.put(2, 300);
        script.delete(1);
        script.put(1, 2600);
        script.put(2, 1500);
        script.useDurability(Durability.SYNC);
        script.put(3, 20);
        script.put(4, 2000);
        script.useDurability(Durability.OS);
        script.put(5, 3000);
        script.put(6, 2200);
        script.put(7, 1800);
        script.delete(6);
        script.useDurability(Durability.SYNC);
        script.delete(0);
        script.put(0, 40);
    }

    static void closeAndOpen(ScriptedStore script) {
        script.open();
        script.put(0, 60);
        script.put(1, 70);
        script.useDurability(Durability.OS);
        script.put(2, 80);
        script.delete(0);
        script.close();
        script.open();
        script.close();
        script.open();
        script.put(0, 40);
        script.put(1, 3200);
        script.put(3, 1500);
        script.close();
        script.open();
    }

    static void segmentIds(ScriptedStore script) {
        script.open();
        script.put(0, 60);
        script.skipSegmentIds();
        script.put(1, 3200);
        script.put(2, 3200);
        script.put(3, 3200);
        script.put(1, 3200);
        script.merge();
    }
}
