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
    private static void live(ScriptedStore life) {
        life.open();
        life.put(0, 900);
        life.put(1, 900);
        life.put(2, 900);
        life.put(3, 900);
        life.delete(0);
        life.put(1, 900);
        life.put(4, 900);
        life.delete(3);
        life.put(5, 1700);
        life.put(2, 900);
        life.delete(4);
        life.put(6, 900);
        life.put(0, 60);
    }

    static void all(ScriptedStore life) {
        live(life);
        life.merge();
        life.put(7, 40);
    }

    static void twice(ScriptedStore life) {
        live(life);
        life.merge();
        life.put(1, 60);
        life.delete(2);
        life.merge();
        life.delete(5);
        life.merge();
    }

    /** Compresses, merges compressed segments with uncompressed ones, and decompresses again. */
    static void compressed(ScriptedStore life) {
        life.compression(Compression.ZSTD);
        twice(life);
        life.close();
        life.compression(Compression.NONE);
        life.open();
        life.put(3, 900);
        life.merge();
    }

    /** Writes enough values for a dictionary to be trained. */
    static void withDictionary(ScriptedStore life) {
        life.compression(Compression.ZSTD);
        life.open();
        for (int i = 0; i < 30; i++) {
            life.put(i % ScriptedStore.FRESH, i < 20 ? 200 : 1000);
        }
        life.merge();
        life.delete(0);
        life.merge();
    }

    /** Each round omits segments whose records are shadowed by tombstones in its inputs. */
    static void partial(ScriptedStore life) {
        life.open();
        life.put(0, 1700);
        life.put(1, 1700);
        life.put(2, 1700);
        life.put(3, 1700);
        life.put(4, 3200);
        life.delete(0);
        life.delete(2);
        life.put(5, 3200);
        life.delete(4);
        life.merge(3L);
        life.merge(2L);
        life.put(6, 40);
        life.merge(1L);
        life.merge();
    }

    /** Segments that hold mostly tombstones. */
    static void tombstones(ScriptedStore life) {
        life.open();
        for (int key = 0; key < 6; key++) {
            life.put(key, 1150);
        }
        life.put(6, 3200);
        for (int key = 0; key < 5; key++) {
            life.delete(key);
        }
        life.put(7, 3200);
        life.delete(6);
        life.merge(3L);
        life.merge(2L, 6L); // 5 was created in advance
        life.merge();
        life.put(0, 40);
        life.merge();
    }

    /** Expiring puts shadow older ones in segments that are merged later. */
    static void expired(ScriptedStore life) {
        life.open();
        life.put(0, 1700);
        life.put(1, 1700);
        life.put(0, 1700, 100);
        life.put(2, 1700, 300);
        life.put(1, 1700, 100);
        life.put(3, 1700);
        life.put(4, 3500);
        life.advance(150);
        life.merge(2L);
        life.sweep();
        life.merge(3L);
        life.advance(200);
        life.delete(3);
        life.merge();
        life.put(2, 60, 50);
        life.advance(100);
        life.merge();
    }

    /** The records that supersede the inputs are in the active segment and unsynced. */
    static void besideUnforced(ScriptedStore life) {
        life.open();
        life.put(0, 1200);
        life.put(1, 1200);
        life.put(2, 1200);
        life.put(3, 3000);
        life.promise(Durability.OS);
        life.put(0, 60);
        life.delete(1);
        life.put(2, 60);
        life.merge(1L);
        life.put(0, 70);
        life.put(3, 70);
        life.merge();
    }

    /** An open snapshot retains the merge's input files. */
    static void besideSnapshots(ScriptedStore life) {
        life.open();
        life.put(0, 1700);
        life.put(1, 1700);
        life.snapshot();
        life.put(0, 1700);
        life.delete(1);
        life.put(2, 1700);
        life.merge();
        life.snapshot();
        life.put(0, 60);
        life.merge();
        life.closeSnapshots();
        life.put(1, 40);
    }

    /** RESERVE is created, shrinks to make space, and grows again. */
    static void onAFullDisk(ScriptedStore life) {
        life.disk(FULL);
        life.open();
        life.fill(1200);
        life.delete(0);
        life.delete(1);
        life.merge();
        life.fill(900);
        life.close();
        life.open();
        life.delete(2);
        life.merge();
        life.put(3, 200);
        life.fill(900);
        life.merge();
    }
}
