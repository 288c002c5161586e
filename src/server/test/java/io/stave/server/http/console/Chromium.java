package io.stave.server.http.console;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.WebSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A headless Chromium with one page, in which a test can run scripts. */
final class Chromium implements AutoCloseable {

    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    private final Process process;
    private final String address;
    private final BlockingQueue<String> responses = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> events = new LinkedBlockingQueue<>();
    private @Nullable WebSocket page;
    private int last;

    private Chromium(Process process, String address) {
        this.process = process;
        this.address = address;
    }

    private static List<Path> programs() {
        return Stream.of(System.getenv("PATH").split(":"))
                .flatMap(directory -> Stream.of("chromium", "chromium-browser", "google-chrome")
                        .map(name -> Path.of(directory, name)))
                .filter(Files::isExecutable)
                .toList();
    }

    static boolean isInstalled() {
        return !programs().isEmpty();
    }

    /** Starts the browser with an empty profile. */
    static Chromium start(Path profile) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                programs().get(0).toString(),
                "--headless=new",
                "--remote-debugging-port=0",
                "--user-data-dir=" + profile,
                "--no-first-run",
                "--disable-gpu",
                "--disable-dev-shm-usage", // containers have a small /dev/shm
                "--disable-background-networking",
                "--disable-component-update"));
        if (System.getProperty("user.name").equals("root")) {
            command.add("--no-sandbox"); // the sandbox does not work as root
        }
        Process process = new ProcessBuilder(command)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        BufferedReader errors = process.errorReader(StandardCharsets.UTF_8);
        Pattern listening = Pattern.compile("DevTools listening on ws://([^/]+)/.*");
        for (String line = errors.readLine(); line != null; line = errors.readLine()) {
            Matcher found = listening.matcher(line);
            if (found.matches()) {
                // Later output is irrelevant but must be drained.
                Thread reader = new Thread(() -> errors.lines().forEach(ignored -> {}), "chromium-errors");
                reader.setDaemon(true);
                reader.start();
                return new Chromium(process, found.group(1));
            }
        }
        throw new IOException("Chromium exited with code " + process.exitValue());
    }

    /** Opens a page with the given viewport size. */
    void open(String url, int width, int height) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + address + "/json/new?about:blank"))
                .PUT(BodyPublishers.noBody())
                .build();
        String target = CLIENT.send(request, BodyHandlers.ofString()).body();
        Matcher socket =
                Pattern.compile("\"webSocketDebuggerUrl\": *\"([^\"]+)\"").matcher(target);
        if (!socket.find()) {
            throw new IOException("no page: " + target);
        }
        page = CLIENT.newWebSocketBuilder()
                .buildAsync(URI.create(socket.group(1)), new WebSocket.Listener() {
                    private final StringBuilder text = new StringBuilder();

                    @Override
                    public @Nullable CompletionStage<?> onText(WebSocket from, CharSequence part, boolean isLast) {
                        text.append(part);
                        if (isLast) {
                            (text.indexOf("{\"id\":") == 0 ? responses : events).add(text.toString());
                            text.setLength(0);
                        }
                        from.request(1);
                        return null;
                    }
                })
                .join();
        String unusedSize = send(
                "Emulation.setDeviceMetricsOverride",
                "\"width\":" + width + ",\"height\":" + height + ",\"deviceScaleFactor\":1,\"mobile\":true");
        String unusedEvents = send("Page.enable", "");
        String unusedPage = send("Page.navigate", "\"url\":\"" + url + "\"");
        while (!next(events).contains("Page.loadEventFired")) {
            // An unrelated event.
        }
    }

    /** {@return the script's string result, JSON-escaped} */
    String run(String script) throws IOException, InterruptedException {
        String text = script.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
        String response = send(
                "Runtime.evaluate", "\"awaitPromise\":true,\"returnByValue\":true,\"expression\":\"" + text + "\"");
        Matcher value = Pattern.compile("\"value\":\"((?:[^\"\\\\]|\\\\.)*)\"").matcher(response);
        if (response.contains("\"exceptionDetails\"") || !value.find()) {
            throw new AssertionError(response);
        }
        return value.group(1);
    }

    private String send(String method, String parameters) throws IOException, InterruptedException {
        int id = ++last;
        if (page == null) {
            throw new IllegalStateException("no page is open");
        }
        page.sendText("{\"id\":" + id + ",\"method\":\"" + method + "\",\"params\":{" + parameters + "}}", true)
                .join();
        return next(responses);
    }

    private static String next(BlockingQueue<String> messages) throws IOException, InterruptedException {
        String message = messages.poll(60, TimeUnit.SECONDS);
        if (message == null) {
            throw new IOException("the page did not respond");
        }
        return message;
    }

    /** Stops the browser and waits until none of its processes can write any more. */
    @Override
    public void close() {
        List<ProcessHandle> children = process.descendants().toList();
        if (page == null) {
            process.destroy();
        } else {
            // A clean exit deletes its temporary files.
            page.sendText("{\"id\":0,\"method\":\"Browser.close\"}", true).join();
        }
        process.onExit()
                .orTimeout(30, TimeUnit.SECONDS)
                .exceptionally(late -> process.destroyForcibly())
                .join();
        children.forEach(child -> child.onExit().join());
    }
}
