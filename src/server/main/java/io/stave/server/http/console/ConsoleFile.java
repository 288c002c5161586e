package io.stave.server.http.console;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A static file of the web console or the API reference. It contains no user data and is served without authentication.
 *
 * @param contentType the media type
 * @param bytes the file's content; must not be modified
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record ConsoleFile(String contentType, byte[] bytes) {

    /**
     * Security headers. They keep other pages from using the console, which can modify data, and restrict the console
     * to this server.
     */
    public static final Map<String, String> HEADERS = Map.of(
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
                    + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                    + "require-trusted-types-for 'script'; trusted-types 'none'",
            "X-Frame-Options",
            "DENY",
            "X-Content-Type-Options",
            "nosniff",
            "Referrer-Policy",
            "same-origin",
            "Cross-Origin-Opener-Policy",
            "same-origin",
            "Cross-Origin-Resource-Policy",
            "same-origin",
            // Always serve the files of the running release.
            "Cache-Control",
            "no-cache");

    private static final Map<String, ConsoleFile> FILES = Map.of(
            "/", read("console.html", "text/html"),
            "/console.css", read("console.css", "text/css"),
            "/console.js", read("console.js", "text/javascript"),
            "/api", read("api.html", "text/html"),
            "/api.js", read("api.js", "text/javascript"),
            "/api/v1/openapi.json", read("openapi.json", "application/json"));

    /** {@return the file served at a path, or null} */
    public static @Nullable ConsoleFile at(String path) {
        return FILES.get(path);
    }

    private static ConsoleFile read(String name, String type) {
        try (InputStream file = ConsoleFile.class.getResourceAsStream(name)) {
            if (file == null) {
                throw new IllegalStateException(name + " is missing on the class path");
            }
            return new ConsoleFile(type + "; charset=utf-8", file.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
