package io.stave.engine.enumeration;

import static io.stave.engine.enumeration.WriteGenerator.gone;

import io.stave.Durability;
import java.time.Duration;

/** Crash test scripts for writes, mostly within one segment. */
final class WriteScripts {

    /** Never elapses while a script runs. */
    private static final Durability INTERVAL = Durability.interval(Duration.ofHours(1));

    private WriteScripts() {}

    static void create(ScriptedStore script) {
        script.open();
        script.put(1, 60);
        script.close();
    }

    static void put(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.put(1, 120);
        script.put(0, 80);
        script.put(2, 0);
        script.put(11, 30);
        script.delete(1);
        script.put(1, 50);
        script.delete(3);
        script.delete(2);
        script.put(3, 600);
        script.delete(11);
    }

    /** Accumulates more unsynced operations than can be enumerated in all subsets. */
    static void unsynced(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.useDurability(Durability.OS);
        script.put(1, 60);
        script.put(0, 50);
        script.delete(1);
        script.put(2, 700);
        script.useDurability(INTERVAL);
        script.put(3, 30);
        script.delete(0);
        script.sync();
        script.put(0, 90);
        script.useDurability(Durability.OS);
        for (int i = 0; i < 6; i++) {
            script.put(i % 4, 40 + 20 * i);
            script.delete((i + 2) % 4);
        }
        script.useDurability(Durability.SYNC);
        script.put(5, 40);
        script.useDurability(Durability.OS);
        script.put(5, 45);
        script.delete(5);
    }

    /** Sync markers appended while idle, followed by more write groups. */
    static void idle(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.idle();
        script.idle();
        script.put(1, 60);
        script.useDurability(Durability.OS);
        script.put(0, 50);
        script.delete(1);
        script.idle();
        script.put(2, 70);
        script.batch(script.change(3, 20), gone(0));
        script.useDurability(Durability.SYNC);
        for (int i = 0; i < 5; i++) {
            script.put(i % 4, 1300);
            script.idle();
        }
    }

    static void conditions(ScriptedStore script) {
        script.open();
        script.compareAndSet(0, 60, true);
        script.compareAndSet(0, 70, true);
        script.compareAndSet(0, 80, false);
        script.compareAndSet(1, 80, false);
        script.delete(0);
        script.compareAndSet(0, 90, true);
        script.batchWithFailedCondition(script.change(0, 30), gone(1));
        script.useDurability(Durability.OS);
        script.compareAndSet(1, 50, true);
        script.compareAndSet(1, 55, true);
        script.compareAndSet(1, 60, false);
        script.useDurability(Durability.SYNC);
        script.compareAndSet(2, 20, true);
    }

    static void expiry(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.put(0, 60, 100);
        script.put(1, 50, 200);
        script.put(2, 50);
        script.setExpiry(2, 100);
        script.setExpiry(1, 0);
        script.advance(150);
        script.sweep();
        script.put(3, 40, -1);
        script.delete(0);
        script.put(2, 30, 500);
        script.useDurability(Durability.OS);
        script.put(4, 30, 100);
        script.setExpiry(4, 50);
        script.batch(script.change(5, 20), gone(1), script.expiring(6, 20, 70));
        script.advance(60);
        script.put(5, 20);
        script.sync();
        script.advance(1000);
        script.sweep();
        script.close();
        script.open();
    }

    /** Appends fail partway and are rolled back; the next ones reuse the offset. */
    static void failedAppend(ScriptedStore script) {
        script.open();
        script.put(0, 100);
        script.putWithFailedAppend(0, 200, 130);
        script.put(1, 60);
        script.putWithFailedAppend(1, 300, 319);
        script.delete(1);
        script.putWithFailedAppend(2, 1500, 1100);
        script.useDurability(Durability.OS);
        script.put(2, 90);
        script.putWithFailedAppend(2, 300, 25);
        script.put(3, 40);
        script.useDurability(Durability.SYNC);
        script.put(3, 60);
    }

    static void versions(ScriptedStore script) {
        script.open();
        script.put(0, 40);
        script.skipVersions();
        script.put(1, 40);
        script.put(1, 50);
        script.batch(script.change(2, 20), script.change(3, 20), gone(0));
        script.put(4, 20);
        script.close();
        script.open();
        script.put(5, 20);
        script.skipVersions();
        script.useDurability(Durability.OS);
        script.put(5, 30);
        script.put(5, 40);
        script.put(5, 50);
    }
}
