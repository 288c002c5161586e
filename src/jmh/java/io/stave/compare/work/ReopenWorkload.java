package io.stave.compare.work;

import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Store;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A workload that opens the store and gets one key: after a clean close, after deleting the files that only speed up
 * opening, or after a kill. An empty store is opened first, so that one-time unpacking, class loading and JIT
 * compilation are not measured.
 */
final class ReopenWorkload implements Workload {
    /** The state of the store before the open. */
    enum After {
        CLEAN_CLOSE("reopen", "Reopen after a clean close", 0, "segmentsFromHints"),
        LOST_HINTS("reopen-scan", "Reopen by a scan, without hints", 1, "segmentsScanned"),
        KILL("reopen-killed", "Reopen after SIGKILL", 0, "");

        private final String name;
        private final String title;
        private final int lost;
        private final String way;

        /**
         * Deletes the first {@code lost} of a peer's {@link Peer#shortcuts()}. If the peer reports how it opened, the
         * metric named {@code way} must then be nonzero.
         */
        After(String name, String title, int lost, String way) {
            this.name = name;
            this.title = title;
            this.lost = lost;
            this.way = way;
        }
    }

    private final After after;

    ReopenWorkload(After after) {
        this.after = after;
    }

    @Override
    public String name() {
        return after.name;
    }

    @Override
    public String title() {
        return after.title;
    }

    @Override
    public Needs needs() {
        return Needs.LOADED;
    }

    @Override
    public String refuses(Peer peer) {
        return peer.shortcuts().size() < after.lost ? "has no such files to delete" : null;
    }

    @Override
    public Workload killed() {
        return after == After.KILL ? new KilledWorkload() : null;
    }

    @Override
    public Results run(Context context) throws Exception {
        for (String pattern : context.peer().shortcuts().subList(0, after.lost)) {
            delete(context.directory(), pattern);
        }
        WarmUp.open(context);
        Values values = context.values();
        Keys keys = new Keys(false);
        byte[] key = new byte[Keys.BYTES];
        keys.fill(key, 0);
        Results figures = new Results();
        long start = System.nanoTime();
        Store store = context.open(Mode.UNFORCED, after == After.KILL);
        try {
            byte[] first = store.get(key);
            long opened = System.nanoTime() - start;
            if (!values.whole(first, 0)) {
                throw Check.wrong(0);
            }
            figures.set("openSeconds", opened / 1e9).rate(context.keyCount(), opened);
            Check.sample(store, keys, values, context.keyCount(), context.seed());
            if (after == After.KILL) {
                figures.set("lostWrites", KilledWorkload.lost(store, keys, values, context));
            }
            ProcessStats.memory(figures);
            figures.setAll(store.figures());
            if (figures.all().getOrDefault(after.way, 1.0) == 0) {
                throw new IllegalStateException("store was not opened in the expected way: " + after.way + " is 0");
            }
        } finally {
            store.close();
        }
        return figures.set("diskBytes", Disk.bytes(context.directory()));
    }

    private static void delete(Path directory, String pattern) throws IOException {
        int deleted = 0;
        try (DirectoryStream<Path> hints = Files.newDirectoryStream(directory, pattern)) {
            for (Path hint : hints) {
                Files.delete(hint);
                deleted++;
            }
        }
        if (deleted == 0) {
            throw new IllegalStateException("there was no " + pattern + " to delete in " + directory);
        }
    }
}
