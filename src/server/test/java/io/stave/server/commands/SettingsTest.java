package io.stave.server.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Options;
import io.stave.Stave;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.NetworkTest;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.Settings;
import io.stave.server.lifecycle.StartException;
import io.stave.server.lifecycle.TestServer;
import io.stave.server.service.Namespace;
import java.io.IOException;
import java.io.StringReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import redis.clients.jedis.Jedis;

/** Tests that flags, environment variables and the configuration file set the same settings under the same names. */
class SettingsTest {

    @TempDir
    private Path directory;

    private static Settings settings(Map<String, String> environment, String... flags) {
        ServeCommand command = new ServeCommand(Terminal.ofThisProcess());
        CommandLine line = new CommandLine(command);
        line.parseArgs(flags);
        var unused = command.applyConfigSources(environment);
        return command.settings();
    }

    private Path file(String lines) throws IOException {
        return Files.writeString(directory.resolve("stave.conf"), lines);
    }

    @Test
    void serverListensOnEveryConfiguredAddress() throws IOException, InterruptedException {
        Settings settings = settings(
                Map.of(),
                "--data=" + directory,
                "--host=127.0.0.1,127.0.0.2",
                "--host",
                "127.0.0.3",
                "--http-port=0",
                "--redis-port=0");
        try (Server server = Server.start(settings)) {
            for (String host : List.of("127.0.0.1", "127.0.0.2", "127.0.0.3")) {
                URI uri = URI.create("http://" + host + ":" + server.httpPort() + "/livez");
                assertEquals(
                        200,
                        HttpClient.newHttpClient()
                                .send(HttpRequest.newBuilder(uri).build(), BodyHandlers.discarding())
                                .statusCode());
                try (Jedis client = new Jedis(host, server.redisPort(), 60_000)) {
                    assertEquals("PONG", client.ping());
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void cacheReachesTheStores(boolean isNode) throws IOException, InterruptedException {
        if (isNode) {
            ClusterBootstrap.create(directory, "127.0.0.1:" + NetworkTest.freePort());
        }
        Settings settings =
                settings(Map.of("STAVE_CACHE", "64M"), "--data=" + directory, "--http-port=0", "--redis-port=0");
        try (Server server = Server.start(settings)) {
            URI uri = URI.create("http://127.0.0.1:" + server.httpPort() + "/metrics");
            String metrics = HttpClient.newHttpClient()
                    .send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofString())
                    .body();
            assertTrue(
                    Pattern.compile("stave_cache_limit_bytes\\S* 6.7108864E7")
                            .matcher(metrics)
                            .find(),
                    metrics);
        }
        assertThrows(CommandException.class, () -> settings(Map.of(), "--cache=512"));
    }

    @Test
    void scrubPeriodIsAWeekUnlessItIsSet() {
        assertEquals(Options.defaults().scrubPeriod(), settings(Map.of()).scrubPeriod());
        assertEquals(
                Duration.ofHours(12), settings(Map.of(), "--scrub-every=12h").scrubPeriod());
        assertEquals(Duration.ZERO, settings(Map.of("STAVE_SCRUB_EVERY", "0")).scrubPeriod());
    }

    @Test
    void dataDirectoryHostAndPortsHaveDefaults() {
        Settings settings = settings(Map.of());
        assertEquals(Path.of("stave-data"), settings.data());
        assertEquals("127.0.0.1", settings.host());
        assertEquals(7379, settings.httpPort());
        assertEquals(6379, settings.redisPort());
        assertNull(settings.certificate());
    }

    /** The server keeps its store in a subdirectory, so it would start empty and the data would seem lost. */
    @Test
    void embeddedLibraryStoreIsRejectedAsAServerDataDirectory() {
        Stave.open(directory).close();
        Settings settings = settings(Map.of(), "--data", directory.toString(), "--http-port=0", "--redis-port=0");
        StartException error =
                assertThrows(StartException.class, () -> Server.start(settings).close());
        assertTrue(error.getMessage().contains("itself a store"), error.getMessage());
    }

    /** The cluster's clients would mistake its responses for the node's. */
    @Test
    void standaloneServerRefusesToStartInAWipedClusterNodeDirectory() throws IOException {
        Path data = directory.resolve("data");
        Files.writeString(directory.resolve("data.node"), "127.0.0.1:1\n");
        Settings settings = settings(Map.of(), "--data", data.toString(), "--http-port=0", "--redis-port=0");
        StartException error =
                assertThrows(StartException.class, () -> Server.start(settings).close());
        assertTrue(error.getMessage().contains("used to hold the data of node 127.0.0.1:1"), error.getMessage());
    }

    /** Otherwise the data from trying out the server in a checkout could be committed. */
    @Test
    void defaultDataDirectoryIsIgnoredByGit() throws IOException {
        String data = "/" + settings(Map.of()).data() + "/";
        assertTrue(Files.readAllLines(Path.of(".gitignore")).contains(data));
    }

    @Test
    void flagsOverrideEnvironmentWhichOverridesTheFile() throws IOException {
        Path file = file("# comment\nhttp-port = 1\nredis-port=2\nhost: ::1\ninsecure = true\nquota = a=1K,b=2G\n");
        Map<String, String> environment = Map.of("STAVE_CONFIG", file.toString(), "STAVE_REDIS_PORT", "3");
        Settings settings = settings(environment, "--data", "d", "--http-port=4");
        assertEquals(4, settings.httpPort());
        assertEquals(3, settings.redisPort());
        assertEquals("::1", settings.host());
        assertEquals(Path.of("d"), settings.data());
        assertTrue(settings.insecure());
        assertEquals(Map.of(Namespace.of("a"), 1024L, Namespace.of("b"), 2L << 30), settings.bytes());
    }

    @Test
    void configFileAcceptsYesNoValuesAndRepeatedKeys() throws IOException {
        Path file = file(
                "insecure = yes\nquota = a=1K, b=2G\nallow = 10.0.0.0/8\nallow = ::1\nregion =\nweight = 3\nweight = 4");
        Settings settings = settings(Map.of("STAVE_CONFIG", file.toString()));
        assertTrue(settings.insecure());
        assertEquals(List.of("10.0.0.0/8", "::1"), settings.allowed());
        assertEquals(4, settings.weight());
        assertEquals("", settings.region());
        assertTrue(settings(Map.of("STAVE_INSECURE", "1")).insecure());
    }

    /** Each line of the packaged file is a default or an example, and must work when uncommented. */
    @Test
    void packagedConfigFileListsEverySetting() throws IOException {
        String lines =
                Files.readString(Path.of("src/server/package/stave.conf")).replaceAll("(?m)^#(?=[a-z-]+ = )", "");
        assertEquals(
                10_000, settings(Map.of("STAVE_CONFIG", file(lines).toString())).maxConnections());
        Properties named = new Properties();
        named.load(new StringReader(lines));
        List<String> elsewhere = List.of("--config", "--data", "--help");
        for (OptionSpec option : new CommandLine(new ServeCommand(Terminal.ofThisProcess()))
                .getCommandSpec()
                .options()) {
            String name = option.longestName();
            assertTrue(elsewhere.contains(name) || named.containsKey(name.substring(2)), name);
        }
    }

    @Test
    void kubernetesServiceVariablesAreIgnored() {
        assertEquals(
                7379, settings(Map.of("STAVE_HTTP_PORT", "tcp://10.0.0.1:80")).httpPort());
    }

    @Test
    void slowThresholdTakesAUnitOrMilliseconds() {
        for (String time : List.of("2000", "2s")) {
            assertEquals(
                    Duration.ofSeconds(2),
                    settings(Map.of(), "--slow-millis=" + time).slow());
        }
    }

    @Test
    void outOfRangeOrConflictingSettingsAreRejected() {
        assertRejected("--max-connections=0");
        assertRejected("--slow-millis=-1");
        assertRejected("--weight=0");
        assertRejected("--weight=101");
        assertRejected("--redis-port=70000");
        assertThrows(CommandException.class, () -> settings(Map.of(), "--http-port=7000", "--redis-port=7000"));
        assertEquals(0, settings(Map.of(), "--http-port=0", "--redis-port=0").redisPort());
    }

    private static void assertRejected(String... flags) {
        CommandException error = assertThrows(CommandException.class, () -> settings(Map.of(), flags));
        assertEquals(ExitCode.USAGE, error.exitCode());
        assertTrue(error.getMessage().contains(flags[0].split("=")[0].substring(2)), error.getMessage());
    }

    @Test
    void quotaThatOverflowsALongIsRejected() {
        assertEquals(
                Map.of(Namespace.of("a"), 8_388_607L << 40),
                settings(Map.of(), "--quota=a=8388607T").bytes());
        assertRejected("--quota=a=8388608T");
        assertRejected("--quota=a=999999999999T");
    }

    @Test
    void serveFailsIfTheDataPathIsARegularFile() throws IOException {
        String file = file("").toString();
        ServeCommand command = new ServeCommand(Terminal.ofThisProcess());
        new CommandLine(command).parseArgs("--data", file, "--http-port=0", "--redis-port=0");
        assertThrows(FileAlreadyExistsException.class, command::call);
    }

    @Test
    void exampleCommandsPrintedAtStartupMatchTheSettings() {
        assertEquals(
                List.of(
                        "Stave is serving stave-data. Try:",
                        "  curl -X PUT --data-binary world http://127.0.0.1:1/kv/hello",
                        "  curl http://127.0.0.1:1/kv/hello",
                        "  redis-cli -p 2 get hello",
                        "Or open http://127.0.0.1:1/ in a browser."),
                greeting(false));
        List<String> elsewhere = greeting(true, "--host", "::1");
        assertEquals("  curl -u :TOKEN http://[::1]:1/kv/hello", elsewhere.get(2));
        assertEquals("  redis-cli -p 2 -h ::1 -a TOKEN get hello", elsewhere.get(3));
    }

    private static List<String> greeting(boolean tokenIsNeeded, String... flags) {
        ServeCommand command = new ServeCommand(Terminal.ofThisProcess());
        new CommandLine(command).parseArgs(flags);
        return command.greeting(1, 2, tokenIsNeeded);
    }

    @Test
    void bindingToANonLocalAddressGivesASpecificError() {
        StartException error = assertThrows(
                StartException.class,
                () -> TestServer.in(directory).host("192.0.2.1", true).start());
        assertEquals("this machine has no address '192.0.2.1'; use one of its addresses", error.getMessage());
    }

    @Test
    void invalidSettingErrorNamesTheVariableOrConfigLine() throws IOException {
        String file = file("redis-port = x").toString();
        Map<String, String> environment = Map.of("STAVE_HTTP_PORT", "y");
        assertEquals(
                "STAVE_HTTP_PORT: 'y' is not an int",
                assertThrows(ParameterException.class, () -> settings(environment))
                        .getMessage());
        assertTrue(assertThrows(ParameterException.class, () -> settings(Map.of("STAVE_RATE", "a")))
                .getMessage()
                .startsWith("STAVE_RATE: Value"));
        assertEquals(
                "line 1 of " + file + ": redis-port: 'x' is not an int",
                assertThrows(ParameterException.class, () -> settings(Map.of(), "--config", file))
                        .getMessage());
    }

    @Test
    void emptyEnvironmentVariableIsIgnored() {
        assertEquals(7379, settings(Map.of("STAVE_HTTP_PORT", "")).httpPort());
    }

    @Test
    void misspelledEnvironmentVariableIsRejectedWithASuggestion() {
        CommandException error = assertThrows(CommandException.class, () -> settings(Map.of("STAVE_HTPP_PORT", "80")));
        assertEquals("there is no variable STAVE_HTPP_PORT; did you mean STAVE_HTTP_PORT?", error.getMessage());
        Map<String, String> others = Map.of(
                "STAVE_SERVICE_HOST", "10.0.0.1",
                "STAVE_PORT", "tcp://10.0.0.1:80",
                "STAVE_PORT_80_TCP_PORT", "80",
                "STAVE_JAR", "x");
        assertEquals(7379, settings(others).httpPort());
    }

    @Test
    void unknownConfigOptionIsRejectedWithASuggestion() throws IOException {
        String file = file("redisport = 1").toString();
        CommandException error = assertThrows(CommandException.class, () -> settings(Map.of(), "--config", file));
        assertTrue(error.getMessage().endsWith("there is no option 'redisport'; did you mean redis-port?"));
        for (List<String> wrong :
                List.of(List.of("--quota", "a=many"), List.of("--http-port", "70000"), List.of("--rate", "a=0"))) {
            assertThrows(
                    CommandException.class, () -> settings(Map.of(), wrong.toArray(String[]::new)), wrong.toString());
        }
    }
}
