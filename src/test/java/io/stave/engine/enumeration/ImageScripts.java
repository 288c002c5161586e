package io.stave.engine.enumeration;

import io.stave.Durability;
import io.stave.engine.io.CrashState;
import java.io.IOException;

/** Crash test scripts that save tables of the keydir image, and then outdate them (I17). */
final class ImageScripts {

    private ImageScripts() {}

    /** A table reflects unsynced writes, and is then replaced by one that reflects an unsynced delete. */
    static void unsynced(ScriptedStore script) {
        script.open();
        script.put(0, 60);
        script.useDurability(Durability.OS);
        script.put(0, 90);
        script.saveTablesOf(0);
        script.delete(0);
        script.saveTablesOf(0);
        script.put(0, 40);
    }

    /** A merge moves one saved key, and drops a deleted and an expired one without leaving tombstones. */
    static void merged(ScriptedStore script) throws IOException {
        script.open();
        script.put(0, 900);
        script.put(1, 900);
        script.put(2, 900, 50);
        script.saveTablesOf(0, 1, 2);
        script.delete(1);
        script.crash(CrashState.everything());
        script.openDeferred();
        script.advance(100);
        script.merge();
        script.saveTablesOf(0); // before this open has written anything
    }
}
