package io.stave.cli.terminal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import org.junit.jupiter.api.Test;

class TextTest {
    private static final Style GLYPHS = new Style(false, true);

    @Test
    void paddingNeverTruncates() {
        assertEquals("ab  ", Text.left("ab", 4));
        assertEquals("  ab", Text.right("ab", 4));
        assertEquals("abcdef", Text.left("abcdef", 4));
        assertEquals("abcdef", Text.right("abcdef", 4));
    }

    @Test
    void controlCharactersAreEscaped() {
        assertEquals("a\\u{1b}[31mb", Text.safe("a\u001b[31mb"));
        assertEquals("a\\u{a}b\\u{0}\\u{9b}", Text.safe("a\nb\0\u009b"));
        assertEquals("\\u{202e}txt.exe", Text.safe("\u202etxt.exe"));
        assertEquals("\\u{d800}", Text.safe("\ud800"));
        assertEquals("Müller 日本 😀", Text.safe("Müller 日本 😀"));
    }

    @Test
    void shortenedTextKeepsBothEndsAndFitsTheWidth() {
        assertEquals("abcdefgh", Text.shorten("abcdefgh", 8, GLYPHS));
        assertEquals("abc…fgh", Text.shorten("abcdefgh", 7, GLYPHS));
        assertEquals("ab…gh", Text.shorten("abcdefgh", 5, GLYPHS));
        assertEquals("a...h", Text.shorten("abcdefgh", 5, Style.PLAIN));
    }

    @Test
    void shorteningNeverSplitsSurrogatePairs() {
        String faces = "😀😀😀😀😀😀";
        for (int width = 2; width <= faces.length(); width++) {
            String shorter = Text.shorten(faces, width, GLYPHS);
            assertFalse(Text.safe(shorter).contains("\\u"), shorter);
        }
    }

    @Test
    void formatCharactersAreKeptOnlyWithinEmojiAndWords() {
        String programmer = "\uD83D\uDC69\u200D\uD83D\uDCBB";
        String persian = "\u0645\u06CC\u200C\u0631\u0648\u0645";
        String wales = new String(new int[] {0x1F3F4, 0xE0067, 0xE0062, 0xE0077, 0xE006C, 0xE0073, 0xE007F}, 0, 7);
        for (String text : List.of(programmer, persian, wales)) {
            assertEquals(text, Text.safe(text));
        }
        assertEquals("a\\u{200d}b", Text.safe("a\u200Db"));
        assertEquals(wales + "\\u{e0067}", Text.safe(wales + Character.toString(0xE0067)));
        assertEquals(programmer + "\\u{202e}\\u{200d}\\u{1b}", Text.safe(programmer + "\u202E\u200D\u001B"));
    }
}
