package io.stave.cli;

import static io.stave.cli.SampleStore.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.TypedStave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands on keys and values that an application has written with codecs. */
class TypedCommandsTest {

    private record Order(String customer, long id) {}

    private static final Codec<Order> ORDER =
            Codec.tuple(Order::new, Order::customer, Codec.STRING, Order::id, Codec.LONG);

    private static final String ANN_7 = "0x616e6e00018000000000000007";

    @TempDir
    Path directory;

    private Path store;

    @BeforeEach
    void fill() {
        store = directory.resolve("store");
        try (Stave open = Stave.open(store, Options.defaults().durability(Durability.OS))) {
            TypedStave<Order, Long> orders = open.space("orders").typed(ORDER, Codec.LONG);
            orders.put(new Order("ann", 7), 100L);
            orders.put(new Order("ann", -1), 200L);
            orders.put(new Order("anna, \"A\"\n", 3), 300L);
            open.space("jobs").typed(Codec.LONG, Codec.STRING).put(42L, "send mail");
        }
    }

    /** Runs a command, inserting the store after the words in {@code command}. */
    private CommandResult run(int code, String command, Object... arguments) {
        CommandResult result = CommandResult.of(Stream.of(command.split(" "), new Object[] {store}, arguments)
                .flatMap(Stream::of)
                .toArray());
        assertEquals(code, result.code(), result::toString);
        return result;
    }

    private String orders(String command, Object... arguments) {
        return run(0, command + " --space=orders --key-type=string,long", arguments)
                .out();
    }

    @Test
    void everyPrintedKeyIsAcceptedBack() {
        run(0, "put --space=orders", "untyped", "value");
        List<String> keys = orders("scan --keys").lines().toList();
        assertEquals(
                List.of("(\"ann\", -1)", "(\"ann\", 7)", "(\"anna, \\\"A\\\"\\u{a}\", 3)", "raw:0x756e7479706564"),
                keys);
        assertEquals("300\n", orders("get --value-type=long", keys.get(2)));
        assertContains("put        " + keys.get(2) + "\n", orders("hint dump", 1));
        assertContains(keys.get(2) + "\n  ok live", orders("hint find", keys.get(2)));
        keys.forEach(key -> orders("delete", key));
        assertEquals("", orders("scan"));
    }

    @Test
    void applicationReadsWhatPutWrites() throws IOException {
        orders("put --value-type=long", "bob,1", -5);
        orders("put --value-type=long --file=" + Files.writeString(directory.resolve("value"), "6\n"), "bob,2");
        try (ReadOnlyStave open = Stave.openReadOnly(store)) {
            var orders = open.space("orders").typed(ORDER, Codec.LONG);
            assertEquals(-5L, orders.get(new Order("bob", 1)));
            assertEquals(6L, orders.get(new Order("bob", 2)));
        }
        assertContains(
                "\"typedValue\":\"6\",\"typedKey\":\"(\\\"bob\\\", 2)\"",
                orders("get --json --value-type=long", "bob,2"));
    }

    @Test
    void prefixesAndBoundsAreWholeComponents() {
        assertEquals("(\"ann\", -1)\t200\n(\"ann\", 7)\t100\n", orders("scan --value-type=long --prefix=ann"));
        assertEquals("(\"ann\", 7)\n", orders("scan --keys --from=ann,0 --to=anna"));
        assertEquals("2\tput\t(\"ann\", -1)\n", orders("changes --after=1 --idle=0 --prefix=ann"));
        assertEquals("deleted 2 keys\n", orders("delete --prefix=ann"));
    }

    @Test
    void invalidArgumentsChangeNothing() {
        String before = run(0, "export").out();
        for (String empty : List.of("", "()", "raw:0x")) {
            run(2, "delete --space=orders --key-type=string,long --prefix=" + empty);
        }
        run(2, "delete --space=orders --key-type=string,long", "ann");
        assertContains(
                "unknown type 'lung'", run(2, "put --key-type=lung", 1, 1).err());
        assertContains(
                "invalid value: expected a long",
                run(2, "put --value-type=long", "k", "x").err());
        assertEquals(before, run(0, "export").out());
    }

    @Test
    void wrongTypeIsExplained() {
        assertContains(
                "it exists with --key-type=long", run(1, "get --space=jobs", 42).err());
        assertContains(
                "it exists with --key-type=long",
                run(1, "delete --space=jobs --key-type=int", 42).err());
        assertFalse(run(1, "get --space=jobs", 43).err().contains("exists"));
        assertContains("add --space", run(1, "get --key-type=long", 42).err());
        assertFalse(run(1, "get --space=jobs --key-type=long", 43).err().contains("--space"));
        assertEquals(
                "stave: 4 keys shown as raw bytes: not of type long; for the keys of a key space, add --space\n",
                run(0, "scan --key-type=long").err());
    }

    @Test
    void tablesAddTheTextOfABinaryKeyButScriptsGetOnlyTheKey() {
        String row = "[orders] " + ANN_7 + " \"ann\"";
        assertContains(row + "\n", run(0, "hint dump", 1).out());
        assertContains(row, run(0, "info").out());
        assertContains("[jobs] 0x800000000000002a\n", run(0, "segment dump", 1).out());
        assertContains(ANN_7 + "\n", run(0, "scan --keys --space=orders").out());
        assertContains(
                "--space='orders' and '" + ANN_7 + "'", run(1, "get", row).err());
    }

    @Test
    void exportOfASpaceCanBeImportedIntoAnother() {
        Path file = directory.resolve("orders.jsonl");
        run(0, "export --space=orders", file);

        assertContains("pass --space=\"orders\"", run(2, "import", file).err());
        assertEquals(new CommandResult(0, "put 3 entries\n", ""), run(0, "import --space=copy", file));
        assertEquals(
                run(0, "scan --space=orders").out(), run(0, "scan --space=copy").out());
    }
}
