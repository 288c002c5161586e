package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** Tests that an import accepts the common file formats, and reports the line and reason for each entry it rejects. */
class ImportTest {

    /** The entries in every file of {@link #allImportFormatsYieldTheSameEntries}. */
    private static final List<String> ENTRIES = List.of(
            "{\"key\":\"Zoë\",\"value\":\"a, \\\"b\\\"; c\"}",
            "{\"key\":\"n\",\"value\":\"42\"}",
            "{\"key\":\"two\",\"value\":\"one\\nline 😀\"}");

    private static final String TABLE = """
            key,value
            Zoë,"a, ""b""; c"
            n,42
            two,"one
            line 😀"
            """;

    private static final String OBJECTS = """
            {"key":"Zoë","value":"a, \\"b\\"; c"}
            {"key":"n","value":42}
            {"key":"two","value":"one\\nline 😀"}
            """;

    private static final String MARK = "\uFEFF";

    @TempDir
    Path directory;

    private int files;

    /** Imports a file into a new store, which {@link #entries} then lists. */
    private CommandResult load(byte[] file, Object... options) throws IOException {
        Path from = Files.write(directory.resolve("file-" + ++files), file);
        List<Object> arguments = new ArrayList<>(List.of("import", "--create", store(), from));
        arguments.addAll(List.of(options));
        return CommandResult.of(arguments.toArray());
    }

    private CommandResult load(String file, Object... options) throws IOException {
        return load(file.getBytes(StandardCharsets.UTF_8), options);
    }

    private Path store() {
        return directory.resolve("store-" + files);
    }

    private List<String> entries() {
        List<String> lines = CommandResult.of("export", store()).out().lines().toList();
        return lines.subList(1, lines.size() - 1).stream().sorted().toList();
    }

    @TestFactory
    Stream<DynamicTest> allImportFormatsYieldTheSameEntries() {
        Charset utf16 = StandardCharsets.UTF_16LE;
        String tabs = TABLE.replaceFirst(",", "\t")
                .replace("ë,", "ë\t")
                .replace("n,", "n\t")
                .replace("o,", "o\t");
        return Stream.of(
                        format("commas", TABLE),
                        format("semicolons", tabs.replace('\t', ';')),
                        format("tabs", tabs),
                        format("bars", tabs.replace('\t', '|')),
                        format("blanks behind the separators", tabs.replace("\t", ", ")),
                        format("a byte-order mark", MARK + TABLE),
                        new InputFormat("UTF-16", (MARK + TABLE).getBytes(utf16)),
                        new InputFormat("the other UTF-16", (MARK + TABLE).getBytes(StandardCharsets.UTF_16BE)),
                        new InputFormat("UTF-16 without a mark", TABLE.getBytes(utf16), "--encoding=UTF-16LE"),
                        format("a title", "sep=,\nCustomers of 2024\n\n" + TABLE),
                        format("empty rows", TABLE.replace("n,42", "\n,\nn,42\n   ") + ",,,\n\n"),
                        format(
                                "more columns",
                                "id,"
                                        + TABLE.replace("\nZ", "\n1,Z")
                                                .replace("\nn", "\n2,n")
                                                .replace("\ntw", "\n,tw")),
                        format("names in capitals", TABLE.replace("key,value", "\"KEY\",Value ")),
                        new InputFormat(
                                "other names",
                                TABLE.replace("key,value", "id,text").getBytes(StandardCharsets.UTF_8),
                                "--key-field=ID",
                                "--value-field=text"),
                        format("objects", OBJECTS),
                        format("objects with Windows line ends and a mark", MARK + OBJECTS.replace("\n", "\r\n\r\n")),
                        new InputFormat(
                                "objects in UTF-16 without a mark", OBJECTS.getBytes(StandardCharsets.UTF_16BE)),
                        format("objects with commas behind them", OBJECTS.replace("}\n", "},\n")),
                        format(
                                "objects over several lines",
                                OBJECTS.replace(",\"v", ",\n  \"v").replace("{", "{\n  ")),
                        format("objects in one line", OBJECTS.replace("\n", " ")),
                        format("an array", "[" + OBJECTS.replace("}\n", "},\n  ") + "]"),
                        new InputFormat(
                                "a map",
                                OBJECTS.replaceAll("\\{\"key\":(.*?),\"value\":(.*)}\n", "$1:$2,")
                                        .replaceFirst("(?s)(.*),", "{$1}")
                                        .getBytes(StandardCharsets.UTF_8),
                                "--map"))
                .map(form -> DynamicTest.dynamicTest(form.name, () -> {
                    CommandResult run = load(form.bytes, form.options);
                    assertEquals("put 3 entries\n", run.out(), run.err());
                    assertEquals(0, run.code());
                    assertEquals(ENTRIES, entries());
                }));
    }

    private static InputFormat format(String name, String text) {
        return new InputFormat(name, text.getBytes(StandardCharsets.UTF_8));
    }

    private record InputFormat(String name, byte[] bytes, Object... options) {}

    /** Asserts that a file was partly rejected, and checks the reason given for each rejected line. */
    private void assertRefused(CommandResult run, int put, String... reasons) {
        assertEquals(1, run.code(), run.err());
        assertEquals("", run.out());
        List<String> lines = run.err()
                .lines()
                .filter(line -> !line.matches("stave: (skipped|ignored) .*"))
                .toList();
        assertEquals(reasons.length + 1, lines.size(), run.err());
        for (int i = 0; i < reasons.length; i++) {
            assertTrue(lines.get(i).startsWith("stave: line " + reasons[i]), () -> run.err());
        }
        String last = "stave: put " + put + (put == 1 ? " entry" : " entries") + ", rejected " + reasons.length;
        assertEquals(last, lines.get(reasons.length));
        assertEquals(put, entries().size());
    }

    @Test
    void entryWithWrongFieldsIsRejectedWithFieldNames() throws IOException {
        CommandResult run = load("""
                {"Key":"a","Value":"1"}
                {"id":"c","text":"3"}
                {"key":"b","value":"2"}
                {"key":"d"}
                {"key":null,"value":"2"}
                {"key":"e","value":"2","KEY":"f"}
                {"key":"","value":"2"}
                """);
        assertRefused(
                run,
                2,
                "2: missing field 'key' (found id, text);",
                "4: missing field 'value' (found key);",
                "5: 'key' is null",
                "6: entry has two keys",
                "7: key must be 1 to 65535 bytes, got 0");
    }

    @Test
    void malformedJsonRejectsOnlyItsOwnLines() throws IOException {
        CommandResult run = load("""
                {"key":"a","value":"1"}
                {"key":"b","val
                {"key":"c","value":"1"}
                {"key":"d",
                {"key":"e","value":"1"}
                "text"
                {"key64":"*","value":"1"}
                {"key":"f","value64":"*"}
                {"key":"g","value":"1"}
                {"key":"h",""");
        assertRefused(
                run,
                4,
                "2: not JSON",
                "4: not JSON",
                "6: not a JSON object",
                "7: '*' is not base64",
                "8: 'value64' is not base64",
                "10: not JSON");
        assertRefused(
                load("[{\"key\":\"a\",\"value\":\"1\"},\n{\"key\":\"b\"},\n{key},\n{\"key\":\"c\",\"value\":\"1\"}]"),
                1,
                "2: missing field 'value'",
                "3: not JSON: Unexpected character ('k' (code 107))");
        assertRefused(
                load("{\n\"key\":\"a\",\n\"value\":b\n}\n{\"key\":\"c\",\"value\":\"1\"}"),
                1,
                "1: not JSON: Unrecognized token 'b'");
        assertRefused(load("{\"a\":1,\n\"b\":x,\n\"c\":2}", "--map"), 1, "2: not JSON");
    }

    @Test
    void unpairedSurrogatesAreRejected() throws IOException {
        assertRefused(
                load("{\"key\":\"\\ud800\",\"value\":\"1\"}\n{\"key\":\"a\",\"value\":\"\\udc00\\ud800\"}\n"),
                0,
                "1: \\ud800 is half of a surrogate pair",
                "2: \\udc00 is half");
        byte[] latin = "key;value\nM\u00FCller;1\nb;2\n".getBytes(StandardCharsets.ISO_8859_1);
        assertRefused(load(latin), 1, "2: the byte 0xFC is not UTF-8; specify the encoding, for example --encoding");
        assertEquals("put 2 entries\n", load(latin, "--encoding=windows-1252").out());
        assertEquals("{\"key\":\"M\u00FCller\",\"value\":\"1\"}", entries().get(0));
    }

    @Test
    void errorForBadlyQuotedRowNamesTheLinesItSpans() throws IOException {
        assertRefused(
                load("key,value\na,\"x\" y\nb,1,2\nc,3\n,3\nd\nd,\"4\ne,5\n"),
                1,
                "2: 'y' follows a closing quote",
                "3: row has 3 columns, but the header has 2",
                "5: key must be 1 to 65535 bytes, got 0",
                "6: row has 1 column, but the header has 2",
                "7: unterminated quote; the rest of the file was not read");
    }

    @Test
    void asciiTableBordersAndPaddingAreIgnored() throws IOException {
        for (String table : List.of(
                " key | value \n-----+-------\n a   | 1\n b c | -\n(2 rows)\n\n",
                "| key | value |\n|---|:---:|\n| a | 1 |\n| b c | - |\n",
                "+-----+-------+\n| key | value |\n+-----+-------+\n| a   | 1     |\n| b c | -     |\n+-----+-------+\n")) {
            CommandResult run = load(table);
            assertEquals("put 2 entries\n", run.out(), run.err());
            assertEquals(List.of("{\"key\":\"a\",\"value\":\"1\"}", "{\"key\":\"b c\",\"value\":\"-\"}"), entries());
        }
    }

    @Test
    void unknownFormatIsExplainedAndCreatesNoStore() throws IOException {
        for (String file : List.of("id,text\na,1\n", "hello\n", "\u001F\uFFFD")) {
            CommandResult run = load(file);
            assertEquals(1, run.code());
            assertTrue(
                    run.err().contains("neither JSON nor a table with columns for keys and values; line 1"), run.err());
            assertFalse(Files.exists(store()));
        }
        assertTrue(load(new byte[] {0x1F, (byte) 0x8B, 8, 0}).err().contains("gunzip -c"));
        assertTrue(load(TABLE.getBytes(StandardCharsets.UTF_16LE)).err().contains("try --encoding UTF-16LE"));
        assertEquals("put 0 entries\n", load("").out());
    }

    @Test
    void expiryTimesAreImported() throws IOException {
        CommandResult run = load("""
                key;value;ttl;expires
                a;1;;2999-01-01T00:00:00Z
                b;1;;2999-01-01 01:00:00+01:00
                c;1;;2001-01-01T00:00:00Z
                d;1;86400.0;
                e;1;7d;
                f;1;-1;
                """);
        assertEquals("put 6 entries, 1 of them already expired\n", run.out(), run.err());
        List<String> entries = entries();
        assertEquals("{\"key\":\"a\",\"value\":\"1\",\"expires\":\"2999-01-01T00:00:00Z\"}", entries.get(0));
        assertEquals(entries.get(0).replace("\"a\"", "\"b\""), entries.get(1));
        assertTrue(entries.get(2).contains("\"d\",\"value\":\"1\",\"expires\":\"20"));
        assertTrue(entries.get(3).contains("\"e\",\"value\":\"1\",\"expires\":\"20"));
        assertEquals("{\"key\":\"f\",\"value\":\"1\"}", entries.get(4));
        assertRefused(
                load("""
                        {"key":"a","value":"1","expiry":"tomorrow"}
                        {"key":"a","value":"1","ttl":0}
                        {"key":"a","value":"1","ttl":"soon"}
                        {"key":"a","value":"1","ttl":90,"expires":null}
                        """),
                1,
                "1: 'tomorrow' is not a time like 2030-01-31T12:00:00Z",
                "2: time to live must be positive",
                "3: 'soon' is not a time to live");
    }

    @Test
    void expiryAcceptsTheUtcOffsetsOfPsqlAndStrftime() throws IOException {
        List<String> times = List.of(
                "2999-01-01 00:00:00+00",
                "2998-12-31 19:00:00.000000-05",
                "2999-01-01 05:30:00+05:30",
                "2999-01-01T00:00:00+0000",
                "2998-12-31 20:30:00 -0330",
                "2999-01-01 01:00+01",
                "2999-01-01 00:00:00 UTC",
                "2999-01-01 01:00:00 +0100 CET");
        for (String time : times) {
            CommandResult run = load("key,value,expires\na,1," + time + "\n");
            assertEquals(0, run.code(), run::toString);
            assertEquals(
                    List.of("{\"key\":\"a\",\"value\":\"1\",\"expires\":\"2999-01-01T00:00:00Z\"}"), entries(), time);
        }
        for (String time : List.of("2999-01-01 00:00:00", "2999-01-01 00:00:00+25", "2999-02-30 00:00:00+00")) {
            assertEquals(1, load("key,value,expires\na,1," + time + "\n").code(), time);
        }
    }

    @Test
    void nonStringJsonValueIsStoredVerbatim() throws IOException {
        CommandResult run = load(
                "{\"key\":1,\"value\":{\"b\" :[1.50,\n\"\\u00e9\"]} ,\"size\":3}\n{\"key\":true,\"value\":-0.0e1}\n");
        assertEquals("put 2 entries\n", run.out());
        assertEquals("stave: ignored fields other than key, value and expiry: size\n", run.err());
        assertEquals(
                "{\"b\" :[1.50,\n\"\\u00e9\"]}",
                CommandResult.of("get", store(), "1").out());
        assertEquals("-0.0e1", CommandResult.of("get", store(), "true").out());
    }

    @Test
    void onlyFirstErrorsAreListedAndDryRunWritesNothing() throws IOException {
        String file = String.join(
                "\n",
                IntStream.range(0, 1000).mapToObj(i -> "{\"id\":" + i + "}").toList());
        List<String> lines = load(file).err().lines().toList();
        assertEquals(22, lines.size());
        assertEquals("stave: and 980 more", lines.get(20));
        CommandResult dry = load(OBJECTS, "--dry-run");
        assertEquals("would put 3 entries\n", dry.out(), dry.err());
        assertFalse(Files.exists(store()));
    }

    @Tag("long")
    @Test
    void entryExceedingMemoryIsRejectedWithLineNumber() throws Exception {
        String text = "x".repeat(8 << 20);
        for (String file : List.of(
                "key,value\na,1\nb,\"" + text,
                "{\"key\":\"a\",\"value\":\"1\"}\n\n{\"key\":\"b\",\"value\":\"" + text + "\"}")) {
            Path from = Files.writeString(directory.resolve("large"), file);
            Path to = directory.resolve("store-" + ++files);
            Process small = new ProcessBuilder(
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString(),
                            "-Xmx16m",
                            "-cp",
                            System.getProperty("java.class.path"),
                            Main.class.getName(),
                            "import",
                            "--create",
                            to.toString(),
                            from.toString())
                    .start();
            String output = new String(small.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
            assertEquals(1, small.waitFor(), output);
            assertTrue(output.startsWith("stave: line 3: entry does not fit in the Java heap"), output);
            assertEquals(List.of("{\"key\":\"a\",\"value\":\"1\"}"), entries());
        }
    }

    @Test
    void commentAboveJsonIsReportedWithItsLine() throws IOException {
        for (String json : List.of("{\"key\":\"a\",\"value\":\"b\"}\n", "[\n{\"key\":\"a\",\"value\":\"b\"}]")) {
            CommandResult run = load("\n# users\n" + json);
            assertEquals(1, run.code());
            assertTrue(run.err().contains("line 2 is") && run.err().contains("above line 3"), run.err());
        }
    }

    @Test
    void linesOfASegmentDumpKeepTheirBytes() throws IOException {
        SampleStore source = new SampleStore(directory.resolve("source"));
        try (Stave store = source.open()) {
            source.put(store, "stock\0tea", "\u0080\0\0\1");
            source.put(store, "0x41", "0x42");
            source.put(store, "plain", "two\nlines");
            source.put(store, "empty", "");
        }
        List<String> exported =
                CommandResult.of("export", source.path).out().lines().toList();
        String dump = CommandResult.of("segment", "dump", "--values", "--json", source.path, 1)
                .out();

        assertEquals(0, load(dump).code());

        assertEquals(exported.subList(1, 5).stream().sorted().toList(), entries());
        String drop = dump.replace("\"put\"", "\"drop\"");
        SampleStore.assertContains("kind 'drop' has no value", load(drop).err());
    }

    @Test
    void textThatLooksHexadecimalStaysTextOutsideADump() throws IOException {
        load("{\"key\":\"0x41\",\"kind\":\"put\",\"value\":\"0x42\"}");

        assertEquals(List.of("{\"key\":\"0x41\",\"value\":\"0x42\"}"), entries());
    }
}
