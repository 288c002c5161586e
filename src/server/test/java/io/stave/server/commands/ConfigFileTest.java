package io.stave.server.commands;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.cli.common.CommandException;
import io.stave.server.commands.ConfigFile.Setting;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.stream.Collectors;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Chars;
import net.jqwik.api.constraints.StringLength;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a configuration file is parsed as its author intended, or rejected with the offending line. */
class ConfigFileTest {

    private static final List<String> NAMES = List.of("data", "http-port", "allow");

    @TempDir
    private Path directory;

    private static List<Setting> read(byte[] content) throws IOException {
        Path file = Files.createTempFile("stave", ".conf");
        try {
            Files.write(file, content);
            return ConfigFile.read(file, NAMES);
        } finally {
            Files.delete(file);
        }
    }

    private static String read(String text) throws IOException {
        return read(text.getBytes(StandardCharsets.UTF_8)).stream()
                .map(setting -> setting.name() + "=" + setting.value())
                .collect(Collectors.joining("|"));
    }

    @Test
    void configFileAcceptsCommonSyntaxVariants() throws IOException {
        for (String line : List.of(
                "data = shop",
                "data=shop",
                "data: shop",
                "data shop",
                "\ufeffdata = shop",
                "DATA = shop  ",
                "--data = shop",
                "\u00a0data\u00a0=\u00a0shop\u00a0",
                "data = shop  # where the data is",
                "data = shop ; where the data is",
                "data = shop ! where the data is",
                "data = shop;",
                "; comment\r\n! comment\r\n\r\ndata = shop\r\n",
                "data = \"shop\"",
                "data = 'shop' # where the data is",
                "data = \"shop\"# where the data is",
                "data = sh\\\n    op")) {
            assertEquals("data=shop", read(line), line);
        }
        assertEquals("http-port=1", read("HTTP_Port = 1"));
        assertEquals("http-port=", read("http-port = # comment"));
        assertEquals("data=my data ", read("data = \"my data \" "));
        assertEquals("data=C:\\data", read("data = 'C:\\data'"));
        assertEquals("data=/srv/o'brien#1", read("data = /srv/o'brien#1"));
        assertEquals("allow=10.0.0.0/8, ::1/128", read("allow = \"10.0.0.0/8\", '::1/128'"));
        byte[] wide = "\ufeffdata = shop\n".getBytes(StandardCharsets.UTF_16BE);
        assertEquals("shop", read(wide).get(0).value());
    }

    @Test
    void ambiguousConfigLinesAreRejectedWithTheirLineNumber() {
        for (String line : List.of(
                "[server]",
                "= 1",
                "dta = shop",
                "config = other.conf",
                "data = \"shop",
                "data = 'a' b",
                "data = # comment",
                "allow = # comment",
                "allow = ,",
                "data = sh\"op\"",
                "data = “shop”",
                "data = C:\\shop",
                "data = C:\\temp",
                "data = shop\\\nhttp-port = 1",
                "data = shop\\ \n  data",
                "data = a\u0001b",
                "data = \ufffd")) {
            CommandException error =
                    assertThrows(CommandException.class, () -> read("# comment\n" + line + "\n"), line);
            assertTrue(error.getMessage().startsWith("line 2 of "), error.getMessage());
        }
    }

    /** If a directory is literally named "shop # ...", stripping the comment would open an empty store in "shop". */
    @Test
    void dataPathIsRejectedIfHashSignCouldBeACommentOrPartOfTheName() throws IOException {
        Path odd = directory.resolve("shop # where the data is");
        Path file = Files.writeString(directory.resolve("stave.conf"), "data = " + odd);
        assertEquals(
                directory.resolve("shop").toString(),
                ConfigFile.read(file, NAMES).get(0).value());
        Files.createDirectory(odd);
        assertThrows(CommandException.class, () -> ConfigFile.read(file, NAMES));
    }

    /** Generated Java properties files must be parsed as Java parses them. */
    @Property(tries = 500, seed = "41")
    void configFileWrittenByJavaPropertiesIsParsedCorrectly(
            @ForAll
                    @StringLength(min = 1, max = 12)
                    @Chars({'a', 'u', '0', ' ', '\\', '#', '!', '=', ':', ',', 'é', '€'})
                    String value)
            throws IOException {
        Properties properties = new Properties();
        properties.setProperty("allow", value + ".");
        StringWriter text = new StringWriter();
        properties.store(text, null);
        assertEquals(
                value + ".",
                read(text.toString().getBytes(StandardCharsets.UTF_8)).get(0).value());
    }

    @Property(tries = 1_000, seed = "41")
    void randomConfigTextIsParsedOrRejectedWithALineNumber(
            @ForAll
                    @StringLength(max = 12)
                    @Chars({'a', 'n', 'u', '0', ' ', '\n', '\r', '\t', '\\', '#', ';', '"', '\'', '=', ':'})
                    String text)
            throws IOException {
        try {
            for (Setting setting : read(("allow = " + text).getBytes(StandardCharsets.UTF_8))) {
                assertFalse(setting.value().chars().anyMatch(Character::isISOControl));
            }
        } catch (CommandException e) {
            assertTrue(e.getMessage().matches("(?s)line \\d+ of .*"), e.getMessage());
        }
    }
}
