package io.stave.server.http.console;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.engine.io.ChildJvm;
import io.stave.engine.io.ChildJvm.Outcome;
import io.stave.server.lifecycle.Server;
import io.stave.server.lifecycle.TestServer;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the web console, both as served over HTTP and in Chromium. */
@Tag("long")
class ConsoleTest {

    /** Simulates a user of the page. Entered text must come back as plain text. */
    private static final String VISIT = """
            (async () => {
              const $ = selector => document.querySelector(selector);
              const until = async test => {
                for (;;) {
                  const found = test();
                  if (found) {
                    return found;
                  }
                  await new Promise(resolve => setTimeout(resolve, 20));
                }
              };
              const press = async name => (await until(() => [...document.querySelectorAll('a, button')]
                .find(one => one.textContent === name && one.offsetParent))).click();
              const fits = () => document.documentElement.scrollWidth <= innerWidth ? 'fits' : 'is too wide';

              await until(() => $('#state').textContent.startsWith('Ready') && $('#tiles').textContent.includes('Disk'));
              const seen = [fits()];
              await press('Keys');
              await press('New key');
              (await until(() => $('#detail input'))).value = '<b>a/../c';
              $('#detail textarea').value = '{"id":[12345678901234567890,{}]}';
              await press('Save');
              seen.push((await until(() => $('#detail pre'))).textContent.replace(/\\s+/g, ' '), fits());
              seen.push($('#detail h2').textContent);
              await press('Edit');
              $('#detail textarea').value = 'two\\nlines';
              await press('Compare');
              seen.push((await until(() => $('#detail form pre'))).textContent.replace(/\\s+/g, ' '));
              await press('Save');
              seen.push((await until(() => $('#detail > pre'))).textContent.replace('\\n', '+'));

              await press('‹ All keys');
              const search = async text => {
                (await until(() => $('#within').offsetParent && $('#within'))).focus();
                $('#within').value = text;
                $('#within').dispatchEvent(new Event('input', {bubbles: true}));
                return (await until(() => [...document.querySelectorAll('#list p')]
                  .find(one => one.textContent.endsWith('Searched 1 key.')
                    && one.textContent.startsWith('None') === text.startsWith('no')))).textContent;
              };
              seen.push(await search('none'), await search('A/..'));
              await press('Follow changes');
              await until(() => $('#detail').textContent.includes('appear here'));
              await fetch('kv/other', {method: 'PUT', body: 'value'});
              seen.push((await until(() => $('.changes li'))).textContent.replace(/^\\S+/, ''), fits());
              await fetch('kv/other', {method: 'DELETE'});
              await until(() => $('.changes li').textContent.includes('deleted'));
              await press('‹ All keys');
              (await until(() => $('#list li a'))).click();
              await until(() => $('#detail > pre'));
              await press('Delete');
              await press('Delete permanently?');
              await until(() => $('#list').textContent.includes('None found. Searched 0 keys.'));
              return seen.join(' | ');
            })()
            """;

    /** Collects all the API documentation that the page shows. */
    private static final String READING = """
            (async () => {
              let all = [];
              while (!all.length) {
                await new Promise(resolve => setTimeout(resolve, 20));
                all = [...document.querySelectorAll('details')];
              }
              all.forEach(one => one.open = true);
              return all[0].querySelector('summary').innerText.replace(/\\s+/g, ' ')
                + (document.documentElement.scrollWidth <= innerWidth ? ', fits' : ', is too wide');
            })()
            """;

    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    @TempDir
    private static Path directory;

    private static Server server;

    @BeforeAll
    static void start() {
        server = TestServer.in(directory.resolve("data")).start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static HttpResponse<String> get(String path) throws IOException, InterruptedException {
        URI address = URI.create("http://localhost:" + server.httpPort() + "/" + path);
        return CLIENT.send(HttpRequest.newBuilder(address).build(), BodyHandlers.ofString());
    }

    private static List<String> find(String pattern, String text) {
        List<String> found = Pattern.compile(pattern)
                .matcher(text)
                .results()
                .map((MatchResult result) -> result.group(1))
                .distinct()
                .toList();
        assertFalse(found.isEmpty(), pattern);
        return found;
    }

    @Test
    void webConsoleLoadsWithoutThirdPartyResources() throws IOException, InterruptedException {
        HttpResponse<String> page = get("");
        assertEquals(200, page.statusCode());
        assertEquals(
                "text/html; charset=utf-8",
                page.headers().firstValue("Content-Type").orElse(""));
        String policy = page.headers().firstValue("Content-Security-Policy").orElse("");
        assertTrue(policy.startsWith("default-src 'none'; script-src 'self'; "), policy);
        assertTrue(policy.contains("frame-ancestors 'none'"), policy);
        assertFalse(policy.contains("unsafe"), policy);
        for (String file : find("(?:src|href)=\"([^\"#:]+)\"", page.body())) {
            assertEquals(200, get(file).statusCode(), file);
        }
    }

    @Test
    void everyRouteCalledByTheWebConsoleExists() throws IOException, InterruptedException {
        for (String route : find("'((?:api|kv)/[a-z0-9/]*)", get("console.js").body())) {
            String response = get(route).body();
            assertFalse(response.contains("\"NOT_FOUND\""), route + ": " + response);
        }
    }

    @Test
    void everyElementIdUsedByTheWebConsoleScriptExists() throws IOException, InterruptedException {
        String page = get("").body();
        for (String id : find("\\$\\('([a-z-]+)'\\)", get("console.js").body())) {
            assertTrue(page.contains("id=\"" + id + "\""), id);
        }
    }

    /** Server and browser run in their own network namespace, because browsers send traffic on their own. */
    @Test
    void webConsoleCanEditAKeyOnAPhoneSizedScreen() throws Exception {
        assumeTrue(Chromium.isInstalled(), "skipped: Chromium is not installed");
        Outcome visit;
        try {
            visit = ChildJvm.run(List.of(
                    "unshare",
                    "--map-root-user",
                    "--net",
                    "sh",
                    "-c",
                    "PATH=$PATH:/usr/sbin:/sbin ip link set lo up && exec \"$@\"",
                    "sh",
                    ChildJvm.thisJava().resolve("bin/java").toString(),
                    "-XX:TieredStopAtLevel=1",
                    "-cp",
                    System.getProperty("java.class.path"),
                    Visit.class.getName(),
                    directory.toString()));
        } catch (IOException e) {
            assumeTrue(false, "skipped: unshare is not installed");
            return;
        }
        assumeFalse(visit.err().startsWith("unshare: "), "skipped: " + visit.err());
        assertEquals("""
                fits | { 'id': [ 12345678901234567890, {} ] } | fits | <b>a/../c | - { - 'id': [ - 12345678901234567890, - {} - ] - } + two + lines  | two+lines | None found. Searched 1 key. | Searched 1 key. |  put other | fits
                GET /kv/{key} Get a value, fits
                """, visit.out(), visit.err());
    }

    /** The main class of the child JVM. It prints what the user saw. */
    static final class Visit {

        private Visit() {}

        public static void main(String[] arguments) throws Exception {
            Path place = Path.of(arguments[0]);
            try (Server visited = TestServer.in(place.resolve("visited")).start();
                    Chromium browser = Chromium.start(place.resolve("browser"))) {
                browser.open("http://localhost:" + visited.httpPort() + "/", 390, 844);
                System.out.println(browser.run(VISIT).replace("\\\"", "'"));
                browser.open("http://localhost:" + visited.httpPort() + "/api", 390, 844);
                System.out.println(browser.run(READING));
            }
            System.exit(0);
        }
    }
}
