package io.stave.engine.enumeration;

import static io.stave.engine.enumeration.WriteGenerator.gone;

import io.stave.Durability;

/** Crash test scripts for batches. */
final class BatchScripts {

    private BatchScripts() {}

    static void small(ScriptedStore script) {
        script.open();
        script.put(0, 60);
        script.batch(script.change(1, 60), script.change(2, 300), gone(0), script.change(3, 0));
        script.batch(gone(9), gone(1));
        script.batch(script.change(1, 60), script.change(1, 61), gone(1), script.change(1, 110), script.change(4, 90));
        script.batch(script.change(5, 40));
        script.batch(gone(2), script.change(0, 30), gone(0));
    }

    /** Each batch is longer than a segment, so it gets its own. */
    static void oversized(ScriptedStore script) {
        script.open();
        script.put(1, 100);
        script.batch(script.change(1, 1500), script.change(2, 1500), script.change(3, 1500), script.change(5, 40));
        script.batch(script.change(1, 30), gone(2), script.change(5, 50));
        script.batch(script.change(2, 2200), gone(1), script.change(3, 2300), gone(5), script.change(6, 60));
    }

    static void unsynced(ScriptedStore script) {
        script.open();
        script.put(0, 60);
        script.useDurability(Durability.OS);
        script.batch(script.change(1, 50), script.change(2, 60), gone(0), script.change(3, 10));
        script.batch(gone(1), gone(2));
        script.put(5, 20);
        script.batch(script.change(5, 30), script.change(1, 900), script.change(5, 0), script.change(6, 700));
        script.put(1, 20);
        script.batch(script.change(6, 30), gone(5));
        script.batch(script.change(6, 35), script.change(0, 35), script.change(5, 35));
        script.useDurability(Durability.SYNC);
        script.batch(script.change(7, 30), gone(6));
    }

    /** Segments that hold batches are merged one by one, which separates the records of a batch. */
    static void merged(ScriptedStore script) {
        script.open();
        script.batch(script.change(0, 900), script.change(1, 900), script.change(2, 900));
        script.batch(script.change(3, 1400), gone(0), script.change(4, 1400));
        script.batch(script.change(1, 900), gone(3), script.change(5, 1400));
        script.merge();
        script.batch(script.change(0, 100), gone(5), script.change(4, 100));
        script.merge();
    }
}
