package io.stave.engine.damage;

import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The store images that the tests corrupt. Each is built once. */
enum StoreImages implements Supplier<StoreImage> {
    /** Two sealed segments, with live and dead records, a tombstone and a batch. */
    SMALL_CLOSED(() -> new StoreImageBuilder()
            .open()
            .put(0, 9)
            .put(2, 8)
            .put(3, 0)
            .delete(0)
            .close()
            .open()
            .put(1, 9)
            .batch(8, 2, 4, 1)
            .putExpiring(5, 8)
            .close()),

    /**
     * A sealed segment, and an unsealed one with synced writes, their sync markers, a batch, and writes that no marker
     * covers.
     */
    SMALL_CRASHED(() -> new StoreImageBuilder()
            .open()
            .put(0, 9)
            .put(1, 9)
            .close()
            .open()
            .put(0, 10)
            .delete(1)
            .batch(8, 2, 3, 0)
            .putUnsynced(4, 8)
            .putUnsynced(5, 8)
            .crash()),

    /** Two unsealed segments, one full, and sync markers in both. */
    SMALL_ROLLED(() -> new StoreImageBuilder()
            .openWithoutSealing()
            .put(0, 20)
            .put(1, 4000)
            .delete(0)
            .put(2, 8)
            .putUnsynced(3, 8)
            .crash()),

    /** Blobs of one and of several chunks, and a resumable upload. */
    SMALL_BLOBS(() -> new StoreImageBuilder(StoreImageBuilder.LARGE_VALUES)
            .open()
            .put(1, 300)
            .put(2, 520)
            .close()
            .open()
            .put(1, 101)
            .putExpiring(3, 130)
            .upload(4, 20)
            .close()),

    /** A compressed segment with a dictionary, and an uncompressed one that supersedes some of its records. */
    SMALL_COMPRESSED(() -> {
        StoreImageBuilder builder = new StoreImageBuilder(StoreImageBuilder.COMPRESSED).open();
        for (int i = 0; i < 36; i++) {
            builder.put(i, 300);
        }
        return builder.put(40, 9)
                .putExpiring(41, 200)
                .merge()
                .remember()
                .put(1, 40)
                .delete(2)
                .close();
    }),

    /** Many blobs, some of them released by a merge, deletes and puts. */
    LARGE_BLOBS(() -> {
        StoreImageBuilder builder = new StoreImageBuilder(StoreImageBuilder.LARGE_VALUES).open();
        for (int i = 0; i < 60; i++) {
            builder.put(i % 40, 8 + 37 * (i % 30));
        }
        builder.remember().close().remember().open();
        for (int i = 0; i < 40; i++) {
            builder.put(20 + i % 40, 8 + 31 * (i % 30));
            if (i % 5 == 0) {
                builder.delete(20 + i % 40);
            }
        }
        builder.remember().merge().remember().upload(70, 500).upload(71, 9);
        for (int i = 0; i < 10; i++) {
            builder.putExpiring(80 + i, 50 * i);
        }
        return builder.close();
    }),

    LARGE_CLOSED(() -> {
        StoreImageBuilder builder = new StoreImageBuilder().open();
        for (int i = 0; i < 60; i++) {
            builder.put(i % 40, 8 + 7 * (i % 30));
        }
        builder.remember().close().open();
        for (int i = 0; i < 60; i++) {
            builder.put(20 + i % 40, 8 + 11 * (i % 30));
            if (i % 5 == 0) {
                builder.delete(20 + i % 40);
            }
        }
        builder.batch(500, 1, 2, 3, 4)
                .remember()
                .putExpiring(70, 300)
                .put(71, 9000)
                .close()
                .remember()
                .open();
        for (int i = 0; i < 10; i++) {
            builder.put(80 + i, 50);
        }
        return builder.close();
    }),

    /** A merge left tombstones; the store then took more writes and crashed. */
    LARGE_MERGED(() -> {
        StoreImageBuilder builder = new StoreImageBuilder().open();
        for (int i = 0; i < 50; i++) {
            builder.put(i % 25, 8 + 7 * (i % 30));
        }
        builder.remember().close().open();
        for (int i = 0; i < 50; i++) {
            builder.put(15 + i % 25, 8 + 11 * (i % 30));
            if (i % 3 == 0) {
                builder.delete(15 + i % 25);
            }
        }
        builder.remember().putUnsynced(50, 8).merge().remember();
        for (int i = 0; i < 30; i++) {
            builder.put(30 + i % 20, 8 + 9 * (i % 30));
        }
        return builder.batch(100, 1, 2, 60, 3)
                .put(4, 8)
                .remember()
                .putUnsynced(5, 60)
                .putUnsynced(6, 60)
                .crash();
    }),

    /** Sealed segments, and three unsealed ones. */
    LARGE_CRASHED(() -> {
        StoreImageBuilder builder = new StoreImageBuilder().open();
        for (int i = 0; i < 60; i++) {
            builder.put(i % 40, 8 + 7 * (i % 30));
        }
        builder.remember().close().remember().openWithoutSealing();
        for (int i = 0; i < 45; i++) {
            builder.put(20 + i % 40, 8 + 11 * (i % 30));
            if (i % 5 == 0) {
                builder.delete(20 + i % 40);
            }
            if (i % 11 == 0) {
                builder.batch(70, i, i + 1, i + 2, i + 3).remember();
            }
        }
        return builder.putUnsynced(70, 300).putUnsynced(71, 30).crash();
    }),

    /**
     * Sealed, merged and unsealed segments of several hundred KiB, with multi-block hints, thousands of keys, batches
     * of hundreds of records, and values over 64 KiB and over 256 KiB.
     */
    LONG_SEGMENTS(() -> {
        StoreImageBuilder builder = new StoreImageBuilder(StoreImageBuilder.LARGE_SEGMENTS).open();
        for (int i = 0; i < 9; i++) {
            builder.batch(20, range(500 * i, 500 * i + 501));
        }
        builder.put(4600, 70_000).put(4601, 270_000).close().remember().open();
        builder.batch(90, range(300, 1101)).batch(1000, range(2000, 2301));
        for (int i = 0; i < 10; i++) {
            builder.delete(100 + i).putExpiring(4700 + i, 300).put(1500 + i, 0);
        }
        builder.put(4602, 66_000).remember().merge().close().remember().openWithoutSealing();
        for (int i = 0; i < 10; i++) {
            builder.put(200 + i, 30 + 40 * i).delete(3000 + i);
        }
        builder.batch(80, range(3200, 3501))
                .put(4603, 70_000)
                .put(4601, 265_000)
                .remember();
        return builder.batch(100, range(2500, 2901))
                .put(4600, 66_000)
                .batch(20, range(4800, 4901))
                .putUnsynced(1, 90)
                .batch(40, range(10, 41))
                .putUnsynced(2, 90)
                .crash();
    }),

    /** One table of the keydir image with a live key, and one whose key was deleted since. */
    SMALL_TABLES(() -> new StoreImageBuilder()
            .withFixedSecret(1)
            .open()
            .put(0, 9)
            .put(1, 9)
            .saveTablesOf(0, 1)
            .delete(1)
            .close()),

    /** Tables from before and after a merge, the last of which reflect writes in the unsealed log. */
    STALE_TABLES(() -> {
        StoreImageBuilder builder = new StoreImageBuilder().withFixedSecret(2).open();
        for (int i = 0; i < 30; i++) {
            builder.put(i % 11, 8 + 23 * i);
        }
        builder.saveTablesOf(range(0, 8))
                .remember()
                .delete(0)
                .put(1, 50)
                .delete(2)
                .close()
                .remember()
                .open();
        builder.merge().saveTablesOf(2, 3).remember().put(3, 20).delete(4).putUnsynced(5, 30);
        return builder.saveTablesOf(4, 5).putUnsynced(6, 8).crash();
    }),

    /** A complete and current keydir image, so that an open reads no hint. */
    ALL_TABLES(() -> new StoreImageBuilder()
            .withFixedSecret(3)
            .open()
            .put(0, 9)
            .put(1, 9)
            .put(2, 9)
            .close()
            .open()
            .delete(1)
            .put(2, 20)
            .close()
            .open()
            .saveAllTables()
            .close()),

    /** Another store, with the same segment names. */
    FOREIGN(() -> new StoreImageBuilder()
            .withFixedSecret(4)
            .open()
            .put(0, 9)
            .put(1, 99)
            .close()
            .open()
            .put(2, 9)
            .put(3, 400)
            .saveTablesOf(0, 3)
            .close());

    private final Supplier<StoreImageBuilder> builder;
    private @Nullable StoreImage image; // guarded by this

    private static int[] range(int from, int to) {
        return IntStream.range(from, to).toArray();
    }

    StoreImages(Supplier<StoreImageBuilder> builder) {
        this.builder = builder;
    }

    @Override
    public StoreImage get() {
        synchronized (this) {
            if (image == null) {
                image = builder.get().end(name());
            }
            return image;
        }
    }
}
