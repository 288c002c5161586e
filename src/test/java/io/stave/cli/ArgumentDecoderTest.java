package io.stave.cli;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.cli.common.CommandException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine.TypeConversionException;

@Tag("long")
class ArgumentDecoderTest {

    private static final byte[] LATIN = "größe".getBytes(StandardCharsets.ISO_8859_1);

    @TempDir
    Path directory;

    /** Cron, systemd and slim containers start the CLI without a locale. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void nonAsciiKeysStayDistinctWithoutLocale() throws Exception {
        assertEquals(0, put("store", "gr\\303\\266\\303\\237e"));
        assertEquals(0, put("store", "gr\\303\\274\\303\\237e"));
        assertEquals(
                "größe\tvalue\ngrüße\tvalue\n",
                CommandResult.of("scan", directory.resolve("store")).out());
        assertEquals(2, put("gr\\303\\266\\303\\237e", "key"));
    }

    /** The shell produces the bytes, independent of this JVM's locale. */
    private int put(String store, String key) throws IOException, InterruptedException {
        String script = "LC_ALL=C exec \"$0\" -cp \"$1\" io.stave.cli.Main put --create" + " \"$2/$(printf '" + store
                + "')\" \"$(printf '" + key + "')\" value";
        return new ProcessBuilder(
                        "sh",
                        "-c",
                        script,
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        System.getProperty("java.class.path"),
                        directory.toString())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start()
                .waitFor();
    }

    @Test
    void argumentsAreRecoveredFromRawCommandLine() {
        byte[] typed = "größe".getBytes(StandardCharsets.UTF_8);
        for (Charset charset : List.of(StandardCharsets.US_ASCII, StandardCharsets.UTF_8)) {
            ArgumentDecoder arguments = arguments(charset);
            assertArrayEquals(
                    new String[] {"put", "größe", ""},
                    arguments.decode(
                            words("java", "ö", "Main", "put", typed, ""), "put", new String(typed, charset), ""),
                    charset.name());
        }
    }

    @Test
    void invalidUtf8IsRejected() {
        for (Charset charset : List.of(StandardCharsets.US_ASCII, StandardCharsets.UTF_8)) {
            CommandException refusal = assertThrows(
                    CommandException.class,
                    () -> arguments(charset).decode(words("java", LATIN), new String(LATIN, charset)));
            assertTrue(String.valueOf(refusal.getMessage()).contains("LC_ALL=C"), refusal.getMessage());
        }
    }

    /** The released version decoded keys with the locale's charset, and existing stores hold such keys. */
    @Test
    void nonUtf8LocaleCharsetIsRespected() {
        ArgumentDecoder latin = arguments(StandardCharsets.ISO_8859_1);
        String typedInUtf8 = new String("größe".getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
        for (String text : List.of("größe", typedInUtf8)) {
            byte[] typed = text.getBytes(StandardCharsets.ISO_8859_1);
            assertArrayEquals(new String[] {text}, latin.decode(words("java", typed), text));
        }
        assertThrows(TypeConversionException.class, () -> latin.convert("5€"));
        ArgumentDecoder japanese = arguments(Charset.forName("EUC-JP"));
        String lost = new String(LATIN, Charset.forName("EUC-JP"));
        assertThrows(CommandException.class, () -> japanese.decode(words("java", LATIN), lost));
    }

    @Test
    void argumentWhoseBytesCannotBeRecoveredIsRejected() {
        ArgumentDecoder arguments = arguments(StandardCharsets.US_ASCII);
        assertThrows(CommandException.class, () -> arguments.decode(new byte[0], "gr\ufffde"));
        assertArrayEquals(new String[] {"größe"}, arguments.decode(words("java", "Other"), "größe"));
    }

    @Test
    void pathsThatJavaCannotOpenAreRejected() {
        ArgumentDecoder utf8 = arguments(StandardCharsets.UTF_8);
        ArgumentDecoder none = arguments(StandardCharsets.US_ASCII);
        assertEquals(Path.of("store"), none.convert("store"));
        assertEquals(Path.of("store"), utf8.convert("store"));
        TypeConversionException refusal =
                assertThrows(TypeConversionException.class, () -> none.convert("größe/store"));
        assertTrue(String.valueOf(refusal.getMessage()).contains("LC_ALL=C.UTF-8"), refusal.getMessage());
        ArgumentDecoder inside = new ArgumentDecoder(StandardCharsets.US_ASCII, Map.of(), "/home/gr\ufffd\ufffde");
        assertEquals(Path.of("/store"), inside.convert("/store"));
        assertThrows(TypeConversionException.class, () -> inside.convert("store"));
    }

    private static ArgumentDecoder arguments(Charset charset) {
        return new ArgumentDecoder(charset, Map.of("LC_ALL", "C"), "/home");
    }

    private static byte[] words(Object... words) {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (Object word : words) {
            line.writeBytes(
                    word instanceof byte[] bytes ? bytes : word.toString().getBytes(StandardCharsets.UTF_8));
            line.write(0);
        }
        return line.toByteArray();
    }
}
