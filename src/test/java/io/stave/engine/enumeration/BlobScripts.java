package io.stave.engine.enumeration;

import io.stave.Durability;

/** Crash test scripts for blobs, written directly and through uploads. */
final class BlobScripts {

    /** Above the blob threshold: two chunks. */
    private static final int LARGE = 4300;

    private BlobScripts() {}

    static void written(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.put(0, LARGE);
        script.put(1, LARGE);
        script.put(0, LARGE + 700);
        script.put(0, 30);
        script.compareAndSet(1, LARGE, false);
        script.setExpiry(1, 1000);
        script.close();
        script.open();
        script.delete(1);
    }

    /** The writes that supersede a blob do not request an fsync. */
    static void unsynced(ScriptedStore script) {
        script.open();
        script.put(0, LARGE);
        script.useDurability(Durability.OS);
        script.put(1, 50);
        script.put(0, 60);
        script.delete(0);
        script.put(1, LARGE);
        script.setExpiry(1, 500);
        script.advance(500);
        script.sweep();
        script.put(2, 40);
    }

    static void uploaded(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.upload(0, LARGE);
        script.upload(1, 300);
        script.delete(0);
        script.useDurability(Durability.OS);
        script.upload(1, LARGE);
        script.close();
        script.open();
    }

    static void merged(ScriptedStore script) {
        script.open();
        script.put(0, LARGE);
        for (int i = 0; i < 5; i++) {
            script.put(2, 1700);
        }
        script.put(1, LARGE, 800);
        script.snapshot();
        script.put(0, LARGE);
        script.advance(800);
        script.merge();
        script.closeSnapshots();
        script.delete(0);
    }

    /** A blob appears and goes together with the rest of its batch. */
    static void inBatches(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.batch(script.change(1, LARGE), script.change(0, 50));
        script.useDurability(Durability.OS);
        script.batch(WriteGenerator.gone(1), script.change(0, LARGE), script.change(0, LARGE + 1));
    }
}
