package io.stave.engine.enumeration;

import io.stave.Compression;
import io.stave.Durability;

/**
 * Crash test scripts for merges. Segments are numbered from 1, and merge outputs continue the numbering. For any seed,
 * a segment is filled by two values of about 1,700 bytes, three of 1,150, or one of 3,200, which leaves room for a few
 * tombstones.
 */
final class MergeScripts {

    /** A disk capacity that fills up quickly. */
    private static final long FULL = 32 << 10;

    private MergeScripts() {}

    /** Three segments and the active one, with dead records in each and tombstones for records in others. */
    private static void live(ScriptedStore script) {
        script.open();
        script.put(0, 900);
        script.put(1, 900);
        script.put(2, 900);
        script.put(3, 900);
        script.delete(0);
        script.put(1, 900);
        script.put(4, 900);
        script.delete(3);
        script.put(5, 1700);
        script.put(2, 900);
        script.delete(4);
        script.put(6, 900);
        script.put(0, 60);
    }

    static void all(ScriptedStore script) {
        live(script);
        script.merge();
        script.put(7, 40);
    }

    static void twice(ScriptedStore script) {
        live(script);
        script.merge();
        script.put(1, 60);
        script.delete(2);
        script.merge();
        script.delete(5);
        script.merge();
    }

    /** Compresses, merges compressed segments with uncompressed ones, and decompresses again. */
    static void compressed(ScriptedStore script) {
        script.compression(Compression.ZSTD);
        twice(script);
        script.close();
        script.compression(Compression.NONE);
        script.open();
        script.put(3, 900);
        script.merge();
    }

    /** Writes enough values for a dictionary to be trained. */
    static void withDictionary(ScriptedStore script) {
        script.compression(Compression.ZSTD);
        script.open();
        for (int i = 0; i < 30; i++) {
            script.put(i % ScriptedStore.FRESH, i < 20 ? 200 : 1000);
        }
        script.merge();
        script.delete(0);
        script.merge();
    }

    /** Each round omits segments whose records are shadowed by tombstones in its inputs. */
    static void partial(ScriptedStore script) {
        script.open();
        script.put(0, 1700);
        script.put(1, 1700);
        script.put(2, 1700);
        script.put(3, 1700);
        script.put(4, 3200);
        script.delete(0);
        script.delete(2);
        script.put(5, 3200);
        script.delete(4);
        script.merge(3L);
        script.merge(2L);
        script.put(6, 40);
        script.merge(1L);
        script.merge();
    }

    /** Tombstones are dropped because of newer, unsynced puts, which must then hide the older ones. */
    static void supersededTombstones(ScriptedStore script) {
        script.open();
        script.put(0, 1700);
        script.put(1, 1700);
        script.put(2, 3200);
        script.delete(0);
        script.delete(1);
        script.put(3, 3200);
        script.useDurability(Durability.OS);
        script.put(0, 60);
        script.put(1, 60);
        script.merge(2L);
        script.delete(1);
        script.merge(3L);
    }

    /** Segments that hold mostly tombstones. */
    static void tombstones(ScriptedStore script) {
        script.open();
        for (int key = 0; key < 6; key++) {
            script.put(key, 1150);
        }
        script.put(6, 3200);
        for (int key = 0; key < 5; key++) {
            script.delete(key);
        }
        script.put(7, 3200);
        script.delete(6);
        script.merge(3L);
        script.merge(2L, 6L); // 5 was created in advance
        script.merge();
        script.put(0, 40);
        script.merge();
    }

    /** Expiring puts shadow older ones in segments that are merged later. */
    static void expired(ScriptedStore script) {
        script.open();
        script.put(0, 1700);
        script.put(1, 1700);
        script.put(0, 1700, 100);
        script.put(2, 1700, 300);
        script.put(1, 1700, 100);
        script.put(3, 1700);
        script.put(4, 3500);
        script.advance(150);
        script.merge(2L);
        script.sweep();
        script.merge(3L);
        script.advance(200);
        script.delete(3);
        script.merge();
        script.put(2, 60, 50);
        script.advance(100);
        script.merge();
    }

    /** The records that supersede the inputs are in the active segment and unsynced. */
    static void withUnsyncedWrites(ScriptedStore script) {
        script.open();
        script.put(0, 1200);
        script.put(1, 1200);
        script.put(2, 1200);
        script.put(3, 3000);
        script.useDurability(Durability.OS);
        script.put(0, 60);
        script.delete(1);
        script.put(2, 60);
        script.merge(1L);
        script.put(0, 70);
        script.put(3, 70);
        script.merge();
    }

    /** An open snapshot retains the merge's input files. */
    static void withOpenSnapshots(ScriptedStore script) {
        script.open();
        script.put(0, 1700);
        script.put(1, 1700);
        script.snapshot();
        script.put(0, 1700);
        script.delete(1);
        script.put(2, 1700);
        script.merge();
        script.snapshot();
        script.put(0, 60);
        script.merge();
        script.closeSnapshots();
        script.put(1, 40);
    }

    /** RESERVE is created, shrinks to make space, and grows again. */
    static void onAFullDisk(ScriptedStore script) {
        script.disk(FULL);
        script.open();
        script.fill(1200);
        script.delete(0);
        script.delete(1);
        script.merge();
        script.fill(900);
        script.close();
        script.open();
        script.delete(2);
        script.merge();
        script.put(3, 200);
        script.fill(900);
        script.merge();
    }
}
