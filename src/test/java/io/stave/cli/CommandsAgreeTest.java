package io.stave.cli;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Units;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** With unfinished drops and expired keys, all commands agree with a scan, and with the merge that follows. */
class CommandsAgreeTest {

    @TempDir
    Path store;

    @TempDir
    Path output;

    // What a scan finds.
    private long keys;
    private long liveBytes;

    /** Every segment has live, dropped, expired and overwritten records. The second has no hint. */
    @BeforeEach
    void fill() throws IOException {
        Options options = Options.defaults()
                .segmentLength(64 << 10)
                .mergePolicy(MergePolicy.manual())
                .clock(Clock.fixed(Instant.parse("2020-01-01T00:00:00Z"), ZoneOffset.UTC));
        WriteOptions expiring = WriteOptions.defaults().timeToLive(Duration.ofDays(1));
        try (Stave open = Engine.open(RealDirectory.open(store), options.durability(Durability.OS), INLINE)) {
            for (int i = 0; i < 50; i++) {
                open.put(bytes("dropped/" + i % 45), new byte[3000]);
                open.put(bytes("dropped/expired/" + i), new byte[100], expiring);
                open.put(bytes("expired/" + i), new byte[200], expiring);
                open.put(bytes("kept/" + i % 30), new byte[300]);
            }
            open.dropPrefix(bytes("dropped/"));
            open.put(bytes("dropped/1"), new byte[400]);
            open.dropPrefix(bytes("kept/2"));
        }
        Files.delete(store.resolve(HintFile.name(2)));
        try (ReadOnlyStave reader = Stave.openReadOnly(store);
                Range.Cursor<byte[]> scan = reader.range(null, null).keys()) {
            assertEquals(2, reader.stats().unfinishedDrops());
            scan.forEachRemaining(key -> {
                keys++;
                liveBytes += RecordFormat.length(key.length, reader.get(key).length, false);
            });
        }
    }

    @Test
    void infoAndReportCountTheLiveBytesOfAScan() throws IOException {
        for (String json : List.of(run("info", "--json"), run("info", "--quick", "--json"), report())) {
            assertEquals(liveBytes, numbers("live", json).get(0));
        }
    }

    @Test
    void forecastLeavesOutTheTombstonesThatFollowersNeed() {
        try (Stave open = Stave.open(store, Options.defaults().durability(Durability.OS))) {
            open.merge();
            open.changes(new byte[0]).after(0).close();
            assertTrue(open.deletePrefix(bytes("kept/")) > 0);
            open.merge();
            assertTrue(open.stats().space().tombstoneBytes() > 0);
        }
        for (String json : List.of(run("info", "--json"), run("merge", "--dry-run", "--json"))) {
            assertEquals(List.of(0L), numbers("reclaimableBytes", json));
        }
    }

    @Test
    void forecastMentionsTheBlobsOfDroppedKeys() throws IOException {
        try (Stave open =
                Engine.open(RealDirectory.open(store), Options.defaults().blobThreshold(4096), INLINE)) {
            open.put(bytes("file/1"), new byte[100 << 10]);
            open.put(bytes("other"), new byte[50 << 10]);
            open.dropPrefix(bytes("file/"));
        }
        for (String text : List.of(run("info"), report())) {
            assertTrue(text.contains("It would also delete 1 blob file of about 100."), text);
        }
        assertTrue(run("merge", "--dry-run").contains("Blob files are not counted"));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Test
    void everyCommandCountsTheKeysOfAScan() throws IOException {
        String page = report();
        for (String json : List.of(
                run("info", "--json"),
                run("info", "--quick", "--json"),
                page,
                run("stats", "--json"),
                run("verify", "--json"))) {
            assertEquals(keys, numbers("keys", json).get(0), json);
        }
        assertEquals(List.of(liveBytes), numbers("space.liveBytes", run("stats", "--json")));
        assertTrue(page.contains("<b>" + keys + "</b><span>keys"), page);
        for (String text : List.of(run("info"), run("info", "--quick"))) {
            assertTrue(Pattern.compile("keys +" + keys + "\\b").matcher(text).find(), text);
        }

        Files.delete(store.resolve("MANIFEST"));
        assertEquals(List.of(keys), numbers("keys", run("repair", "--json")));
    }

    private String run(String... arguments) {
        CommandResult result = CommandResult.of(
                Stream.concat(Stream.of(arguments), Stream.of(store)).toArray());
        assertEquals(ExitCode.OK, result.code(), result::toString);
        return result.out();
    }

    @Test
    void everyForecastIsWhatTheMergeFrees() throws IOException {
        long forecast =
                numbers("reclaimableBytes", run("merge", "--dry-run", "--json")).get(0);
        for (String json : List.of(run("info", "--json"), run("info", "--quick", "--json"), report())) {
            assertEquals(List.of(forecast), numbers("reclaimableBytes", json));
        }
        for (String text : List.of(run("merge", "--dry-run"), run("info"), run("info", "--quick"), report())) {
            assertTrue(text.contains("free " + Units.bytes(forecast)), text);
        }

        long before = numbers("space.diskBytes", run("stats", "--json")).get(0);
        run("merge");
        String after = run("stats", "--json");
        // The forecast ignores the headers of segments.
        assertEquals(forecast, before - numbers("space.diskBytes", after).get(0), forecast / 100.0);
        assertEquals(List.of(liveBytes), numbers("space.liveBytes", after));
    }

    /** Returns the page, which embeds its data as JSON. */
    private String report() throws IOException {
        Path page = output.resolve("report.html");
        run("report", "--html=" + page);
        return Files.readString(page);
    }

    @Test
    void hintsAndSegmentsShowTheLiveBytesOfInfo() {
        List<Long> live = numbers("live", run("info", "--json"));
        List<Long> bySegment = live.subList(1, live.size());
        assertEquals(
                bySegment,
                numbers(
                        "liveBytes",
                        CommandResult.of("hint", "show", "--json", store).out()));
        for (String file : List.of("hint", "segment")) {
            String first = CommandResult.of(file, "show", "--json", store, 1).out();
            assertEquals(bySegment.subList(0, 1), numbers("liveBytes", first));
        }
    }

    /** Returns the values of the JSON fields with a name. */
    private static List<Long> numbers(String field, String json) {
        List<Long> found = Pattern.compile("\"" + Pattern.quote(field) + "\"\\s*:\\s*(\\d+)")
                .matcher(json)
                .results()
                .map(match -> Long.valueOf(match.group(1)))
                .toList();
        assertFalse(found.isEmpty(), json);
        return found;
    }
}
