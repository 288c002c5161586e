package io.stave.engine.enumeration;

import io.stave.Durability;

/** Crash test scripts for drops. In byte order, the keys 0, 2, 1, 6, 4 and 5 come before key 3. */
final class DropScripts {

    private DropScripts() {}

    /** The first drop changes the format. Its tombstones are written over a close, with a stale image. */
    static void withTombstones(ScriptedStore script) {
        script.keepChanges();
        script.open();
        for (int key = 0; key < 6; key++) {
            script.put(key, 900);
        }
        script.saveTablesOf(0, 1, 4);
        script.drop(2, 3, script.change(1, 60));
        script.purge(1);
        script.close();
        script.open();
        script.put(4, 60);
        script.merge();
    }

    /** The newest put of key 1 is merged away without a tombstone, while an older one remains. */
    static void silent(ScriptedStore script) {
        script.open();
        script.put(1, 1700);
        script.put(3, 1700);
        script.put(1, 1150);
        script.put(4, 1150);
        script.put(5, 1150);
        script.put(2, 3200);
        script.drop(0, 3);
        script.purge(3);
        script.merge(2L);
        script.put(5, 60);
        script.merge();
    }

    /** Nothing may be removed on the strength of a drop that a crash can undo. */
    static void unsynced(ScriptedStore script) {
        script.open();
        script.drop(0, 1);
        script.put(0, 1700);
        script.put(1, 1700);
        script.put(2, 1700);
        script.put(4, 1700);
        script.useDurability(Durability.OS);
        script.put(5, 1700);
        script.drop(0, 4);
        script.purge(2);
        script.merge(1L);
        script.drop(6, 3, script.change(0, 60));
        script.merge();
    }

    static void blobs(ScriptedStore script) {
        script.open();
        script.put(0, 5000);
        script.put(1, 5000);
        script.put(2, 5000);
        script.put(4, 5000);
        script.useDurability(Durability.OS);
        script.drop(0, 4);
        script.purge(2);
        script.drop(4, 3);
        script.merge();
    }
}
