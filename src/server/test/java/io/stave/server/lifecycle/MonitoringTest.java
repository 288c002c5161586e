package io.stave.server.lifecycle;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.Durability;
import io.stave.server.backup.BackupScheduler;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.NetworkTest;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Checks the files in {@code src/server/package/monitoring} against the metrics of a node with TLS and backups. */
@Tag("long")
@Timeout(300)
class MonitoringTest {

    private static final Path MONITORING =
            Path.of("src/server/package/monitoring").toAbsolutePath();

    /** Longer than any alert's {@code for} duration. Prometheus evaluates the rules this long after the epoch. */
    private static final int HOURS = 3;

    private static final int MINUTES_BETWEEN = 5;
    private static final int SAMPLES = HOURS * 60 / MINUTES_BETWEEN;

    private static final Pattern METRIC_LINE = Pattern.compile("(?m)^(stave_\\w+)(\\{(.*)})? (\\S+)$");

    /** There are thousands of request metrics; those of one command are enough. */
    private static final Pattern OTHER_COMMAND = Pattern.compile("command=\"(?!get\")");

    private static final Pattern NAME = Pattern.compile("\\bstave_\\w+");
    private static final Pattern ALERT = Pattern.compile("(?m)^ +- alert: (\\w+)");

    /** For each alert, the series that trigger it, in promtool's {@code first+growth} notation. */
    private static final Map<String, Map<String, String>> FAULTS = Map.ofEntries(
            Map.entry("StaveDown", Map.of("up", "0")),
            Map.entry("StaveNotReady", Map.of("stave_ready", "0")),
            Map.entry("StaveDiskLow", Map.of("stave_disk_spare_bytes", "1000", "stave_space_disk_bytes", "9001")),
            Map.entry("StaveDamage", Map.of("stave_damaged_segments", "1")),
            Map.entry("StaveCrashed", Map.of("stave_recovery_cuts_segments", "1")),
            Map.entry(
                    "StaveGarbage", Map.of("stave_space_amplification", "2.6", "stave_space_disk_bytes", "2000000000")),
            Map.entry("StaveSnapshotOld", Map.of("stave_snapshots_oldest_seconds", "21601")),
            Map.entry("StaveWritersWait", Map.of("stave_backpressure_delayed_seconds_total", "0+40")),
            Map.entry("StaveDiskSlow", Map.of("stave_force_seconds_sum", "0+11", "stave_force_seconds_count", "0+100")),
            Map.entry("StaveCertificateExpires", Map.of("stave_server_certificate_seconds", "600000")),
            Map.entry("StaveBackupLate", Map.of("stave_backup_age_seconds", "7201")),
            Map.entry("StaveNoLeader", Map.of("stave_cluster_leads", "0")),
            Map.entry("StaveShardWithoutLeader", Map.of("stave_cluster_unled_shards", "1")),
            Map.entry("StaveShardUnderReplicated", Map.of("stave_cluster_underreplicated_shards", "1")),
            Map.entry("StaveNodeStopped", Map.of("stave_cluster_takes_part", "0")),
            Map.entry("StaveDataDiffers", Map.of("stave_cluster_different_members", "1")),
            Map.entry("StaveNodeMissing", Map.of("stave_cluster_answering_members", "0")),
            Map.entry(
                    "StaveRegionBehind", Map.of("stave_cluster_behind_time_seconds", "11", "stave_cluster_votes", "0")),
            Map.entry("StaveWritesTooLate", Map.of("stave_cluster_refused_handoffs", "1")),
            Map.entry("StaveNotCompared", Map.of("stave_cluster_compared_seconds", "-86400")));

    @TempDir
    private static Path directory;

    /** The server's metrics: each name with its labels, and its value. */
    private static final Map<String, String> METRICS = new TreeMap<>();

    private static String alerts;
    private static List<String> queries;

    @BeforeAll
    static void scrapeServer() throws Exception {
        alerts = Files.readString(MONITORING.resolve("alarms.yml"));
        queries = queries(new JsonObject(Files.readString(MONITORING.resolve("dashboard.json"))));
        for (String file : List.of("first.pem", "first.key")) {
            try (InputStream in = MonitoringTest.class.getResourceAsStream(file)) {
                Files.write(directory.resolve(file), in.readAllBytes());
            }
        }
        Path data = directory.resolve("data");
        String unused = ClusterBootstrap.create(data, "127.0.0.1:" + NetworkTest.freePort());
        try (Server server = TestServer.in(data)
                .durability(Durability.SYNC)
                .tls(directory.resolve("first.pem"), directory.resolve("first.key"))
                .start()) {
            Path backups = directory.resolve("backups");
            server.startBackups(new BackupScheduler.Plan(backups.toString(), Duration.ofHours(1), Duration.ofDays(1)));
            HttpClient client = HttpClient.newBuilder()
                    .sslContext(TlsTest.trusting(TlsTest.read("first.pem")))
                    .build();
            URI base = URI.create("https://127.0.0.1:" + server.httpPort());
            HttpRequest put = HttpRequest.newBuilder(base.resolve("/kv/key"))
                    .PUT(BodyPublishers.ofString("value"))
                    .build();
            assertEquals(200, client.send(put, BodyHandlers.ofString()).statusCode());
            HttpRequest get = HttpRequest.newBuilder(base.resolve("/metrics")).build();
            while (!METRICS.containsKey("stave_backup_age_seconds")
                    || METRICS.get("stave_backup_age_seconds").matches("NaN|.Inf")) {
                Matcher metric = METRIC_LINE.matcher(
                        client.send(get, BodyHandlers.ofString()).body());
                while (metric.find()) {
                    if (OTHER_COMMAND.matcher(metric.group()).find()) {
                        continue;
                    }
                    String labels = metric.group(3) == null ? "" : metric.group(3);
                    METRICS.put(metric.group(1) + (labels.isEmpty() ? "" : "{" + labels + "}"), metric.group(4));
                }
            }
        }
    }

    private static List<String> queries(JsonObject dashboard) {
        List<String> found = new ArrayList<>();
        for (Object panel : dashboard.getJsonArray("panels")) {
            for (Object target : ((JsonObject) panel).getJsonArray("targets", new JsonArray())) {
                found.add(((JsonObject) target).getString("expr"));
            }
        }
        return found;
    }

    @Test
    void everyMetricUsedByAlertsAndTheDashboardExists() {
        Set<String> names = METRICS.keySet().stream()
                .map(series -> series.replaceFirst("\\{.*", ""))
                .collect(Collectors.toCollection(TreeSet::new));
        Set<String> queried = new TreeSet<>();
        Matcher name = NAME.matcher(alerts + queries);
        while (name.find()) {
            queried.add(name.group());
        }
        assertTrue(queried.size() > 30, "only " + queried);
        queried.removeAll(names);
        assertEquals(Set.of(), queried);
    }

    @Test
    void eachFaultFiresOnlyItsOwnAlert() throws Exception {
        Set<String> all = new TreeSet<>();
        Matcher alert = ALERT.matcher(alerts);
        while (alert.find()) {
            all.add(alert.group(1));
        }
        assertEquals(all, new TreeSet<>(FAULTS.keySet()));

        StringBuilder tests = new StringBuilder(test("none", Map.of(), List.of()));
        FAULTS.forEach((which, fault) -> tests.append(test(which, fault, List.of())));
        for (String never : List.of("NaN", "Inf")) {
            tests.append(test("StaveBackupLate", Map.of("stave_backup_age_seconds", never), List.of()));
        }
        // A healthy server fires no alert, and every dashboard panel has data.
        tests.append(test("none", Map.of(), queries));
        promtool(
                "test",
                "rules",
                Files.writeString(
                        directory.resolve("test.yml"),
                        "rule_files: [" + MONITORING.resolve("alarms.yml") + "]\nevaluation_interval: "
                                + MINUTES_BETWEEN + "m\ntests:\n" + tests));
    }

    @Test
    void promtoolAcceptsThePackagedPrometheusConfig() throws Exception {
        for (String file : List.of("prometheus.yml", "alarms.yml")) {
            Files.copy(MONITORING.resolve(file), directory.resolve(file));
        }
        Path token = Files.writeString(directory.resolve("stave-token"), "token");
        promtool("check", "config", directory.resolve("prometheus.yml"));
        Files.delete(token);
    }

    /** One promtool test: which alert fires after a few hours, and whether the queries return data. */
    private static String test(String alert, Map<String, String> fault, List<String> found) {
        StringBuilder text = new StringBuilder("  - interval: " + MINUTES_BETWEEN + "m\n    input_series:\n");
        Map<String, String> series = new TreeMap<>(METRICS);
        series.put("up", "1");
        series.put("stave_cluster_compared_seconds", String.valueOf(HOURS * 3600));
        series.forEach((name, value) -> {
            String changed = fault.getOrDefault(name.replaceFirst("\\{.*", ""), value);
            String labels = "job=\"stave\",instance=\"one\"";
            String labelled = name.contains("{") ? name.replace("}", "," + labels + "}") : name + "{" + labels + "}";
            text.append("      - {series: '" + labelled + "', values: '" + samples(changed) + "'}\n");
        });
        text.append("    promql_expr_test:\n");
        text.append(expected(
                "count by (alertname) (ALERTS{alertstate=\"firing\"})",
                alert.equals("none") ? "" : "{labels: '{alertname=\"" + alert + "\"}', value: 1}"));
        for (String query : found) {
            String filled = query.replace("$__rate_interval", "15m")
                    .replace("$instance", ".*")
                    .replace(" > 0", "");
            text.append(expected("clamp_max(count(" + filled + "), 1)", "{labels: '{}', value: 1}"));
        }
        return text.toString();
    }

    /** A series in promtool's notation, which cannot repeat NaN or Inf. */
    private static String samples(String value) {
        return value.matches("NaN|Inf")
                ? (value + " ").repeat(SAMPLES).strip()
                : value + (value.contains("+") ? "" : "+0") + "x" + SAMPLES;
    }

    private static String expected(String query, String samples) {
        return "      - {expr: '" + query + "', eval_time: " + (HOURS - 1) + "h, exp_samples: [" + samples + "]}\n";
    }

    private static void promtool(String command, String what, Path file) throws IOException, InterruptedException {
        boolean isInstalled = List.of(System.getenv("PATH").split(File.pathSeparator)).stream()
                .anyMatch(path -> Files.isExecutable(Path.of(path, "promtool")));
        assumeTrue(isInstalled, "SKIPPED: promtool is not installed; Debian has it in the package prometheus");
        Process process = new ProcessBuilder("promtool", command, what, file.toString())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertEquals(0, process.waitFor(), output);
    }
}
