package io.stave.compare.work;

import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.compare.result.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.IntConsumer;
import org.h2.mvstore.MVMap;
import org.h2.mvstore.MVStore;
import org.h2.mvstore.type.StringDataType;
import org.mapdb.DB;
import org.mapdb.DBMaker;
import org.mapdb.Serializer;

/**
 * One JVM of {@code ./bench collections} for a map of strings. The arguments are the {@link Step}, the {@link Product},
 * a directory, the number of entries, and the seconds of the durable puts.
 */
public final class MapSteps {
    private static final int VALUE_LENGTH = 100;
    private static final int PAGE = 20;

    /** A prime, so that its multiples visit all keys in a scattered order. */
    private static final long STRIDE = 2_654_435_761L;

    /** In this order, on one store. */
    public enum Step {
        WRITE,
        READ,
        DURABLE
    }

    /** MapDB's maps are mapped and have no log, except in the durable step. MVStore has a large cache. */
    public enum Product {
        STAVE("Stave"),
        MAPDB_TREE("MapDB tree"),
        MAPDB_HASH("MapDB hash"),
        MVSTORE("MVStore");

        public final String title;

        Product(String title) {
            this.title = title;
        }
    }

    /** {@code page} returns the entries from a key on, or is null for an unordered map. */
    private record Open(Map<String, String> map, Pager page, Runnable sync, Runnable close) {}

    private interface Pager {
        int read(String from);
    }

    private final Results results = new Results();
    private final Product product;
    private final Path directory;
    private final int count;

    private MapSteps(String[] args) {
        this.product = Product.valueOf(args[1]);
        this.directory = Path.of(args[2]);
        this.count = Integer.parseInt(args[3]);
    }

    /** Runs one step. */
    public static void main(String[] args) throws IOException {
        Signals.own();
        MapSteps steps = new MapSteps(args);
        switch (Step.valueOf(args[0])) {
            case WRITE -> steps.write();
            case READ -> steps.read();
            case DURABLE -> steps.writeDurably(Double.parseDouble(args[4]));
        }
        Signals.say(Signals.RESULT + Json.write(steps.results.all(), false));
    }

    private Open open(boolean durable) {
        return switch (product) {
            case STAVE -> openStave(durable);
            case MAPDB_TREE, MAPDB_HASH -> openMapDb(durable);
            case MVSTORE -> openMvStore();
        };
    }

    private Open openStave(boolean durable) {
        Stave store = Stave.open(directory, Options.defaults().durability(durable ? Durability.SYNC : Durability.OS));
        var map = store.space("map").typed(Codec.STRING, Codec.STRING).asNavigableMap();
        return new Open(map, from -> page(map.tailMap(from)), durable ? () -> {} : store::sync, store::close);
    }

    private Open openMapDb(boolean durable) {
        DBMaker.Maker maker = DBMaker.fileDB(directory.resolve("map.db").toFile())
                .fileMmapEnableIfSupported()
                .fileMmapPreclearDisable()
                .cleanerHackEnable();
        DB db = (durable ? maker.transactionEnable() : maker).make();
        if (product == Product.MAPDB_HASH) {
            var map = db.hashMap("map", Serializer.STRING, Serializer.STRING)
                    .layout(8, 16, 5)
                    .valueInline()
                    .createOrOpen();
            return new Open(map, null, db::commit, db::close);
        }
        var map = db.treeMap("map", Serializer.STRING, Serializer.STRING)
                .valuesOutsideNodesEnable()
                .createOrOpen();
        return new Open(map, from -> page(map.tailMap(from)), db::commit, db::close);
    }

    private Open openMvStore() {
        MVStore store = new MVStore.Builder()
                .fileName(directory.resolve("map.mv").toString())
                .cacheSize(1024)
                .open();
        MVMap<String, String> map = store.openMap(
                "map",
                new MVMap.Builder<String, String>()
                        .keyType(StringDataType.INSTANCE)
                        .valueType(StringDataType.INSTANCE));
        Pager pager = from -> {
            int length = 0;
            var cursor = map.cursor(from);
            for (int i = 0; i < PAGE && cursor.hasNext(); i++) {
                cursor.next();
                length += cursor.getValue().length();
            }
            return length;
        };
        Runnable sync = () -> {
            store.commit();
            store.sync();
        };
        return new Open(map, pager, sync, store::close);
    }

    private static int page(Map<String, String> tail) {
        int length = 0;
        var entries = tail.entrySet().iterator();
        for (int i = 0; i < PAGE && entries.hasNext(); i++) {
            length += entries.next().getValue().length();
        }
        return length;
    }

    private static String key(int number) {
        return "user/" + (1_000_000_000 + number);
    }

    private static String value(String key) {
        return key + "x".repeat(VALUE_LENGTH - key.length());
    }

    private void put(Open open, int number) {
        String key = key(number);
        open.map.put(key, value(key));
    }

    private void get(Open open, int number) {
        String key = key(number);
        String value = open.map.get(key);
        expect(value != null && value.startsWith(key), key);
    }

    private void expect(boolean right, String what) {
        if (!right) {
            throw new WrongResultException(product + " has a wrong result for " + what);
        }
    }

    private void time(String name, int calls, IntConsumer call, Runnable end) {
        long start = System.nanoTime();
        for (int i = 0; i < calls; i++) {
            call.accept(i);
        }
        end.run();
        results.set(name, calls / Results.secondsSince(start) / 1000);
    }

    private void write() throws IOException {
        Files.createDirectories(directory);
        Open open = open(false);
        SplittableRandom random = new SplittableRandom(1);
        time("load", count, i -> put(open, (int) (i * STRIDE % count)), open.sync);
        time("overwrite", count, i -> put(open, random.nextInt(count)), open.sync);
        open.close.run();
        long bytes = 0;
        for (Path file : Directories.files(directory)) {
            bytes += Files.size(file);
        }
        results.set("mebibytes", bytes / (double) (1 << 20));
    }

    private void read() {
        long start = System.nanoTime();
        Open open = open(false);
        get(open, 0);
        results.set("open", Results.secondsSince(start));
        SplittableRandom random = new SplittableRandom(2);
        for (String pass : new String[] {"first", "later"}) {
            time(pass + "Gets", count, i -> get(open, random.nextInt(count)), () -> {});
        }
        for (int pass = 0; pass < 2 && open.page != null; pass++) { // the first one warms up
            IntConsumer page = i -> {
                String from = key(random.nextInt(count - PAGE));
                expect(open.page.read(from) == PAGE * VALUE_LENGTH, from);
            };
            time("pages", count / PAGE, page, () -> {});
            var values = open.map.values().iterator();
            time("scan", count, i -> expect(values.next().startsWith(key(i)), "a scan"), () -> {});
        }
        open.close.run();
    }

    private void writeDurably(double seconds) {
        Open open = open(true);
        SplittableRandom random = new SplittableRandom(3);
        for (int pass = 0; pass < 2; pass++) { // the first one warms up
            long start = System.nanoTime();
            int puts = 0;
            for (; Results.secondsSince(start) < seconds; puts++) {
                put(open, random.nextInt(count));
                open.sync.run();
            }
            results.set("durable", puts / Results.secondsSince(start));
        }
        open.close.run();
    }
}
