package io.stave.server.redis.resp;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests that glob patterns match as in Redis, without pathological running times. */
class GlobTest {

    private static final long SEED = 11;

    private static boolean matches(String pattern, String text) {
        return new Glob(bytes(pattern)).matches(bytes(text));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    @Test
    void globMatchesWildcardsAndCharacterClasses() {
        assertTrue(matches("user:*", "user:1"));
        assertTrue(matches("h?llo", "hallo"));
        assertFalse(matches("h?llo", "hllo"));
        assertTrue(matches("h[^e]llo", "hallo"));
        assertFalse(matches("h[^e]llo", "hello"));
        assertTrue(matches("[c-a]", "b"));
        assertTrue(matches("\\*", "*"));
        assertFalse(matches("\\*", "a"));
        assertTrue(matches("", ""));
        assertTrue(matches("**", ""));
        assertThrows(ReplyException.class, () -> matches("a".repeat(Glob.MAX_LENGTH + 1), ""));
    }

    /** A backtracking reference implementation that follows the Redis manual. */
    private static boolean referenceMatch(String pattern, int at, String text, int place) {
        if (at == pattern.length()) {
            return place == text.length();
        }
        char mark = pattern.charAt(at);
        if (mark == '*') {
            return referenceMatch(pattern, at + 1, text, place)
                    || place < text.length() && referenceMatch(pattern, at, text, place + 1);
        }
        if (place == text.length()) {
            return false;
        }
        char character = text.charAt(place);
        if (mark == '[') {
            int end = pattern.indexOf(']', at);
            boolean not = pattern.charAt(at + 1) == '^';
            String set = pattern.substring(at + (not ? 2 : 1), end);
            boolean found = set.length() == 3 && set.charAt(1) == '-'
                    ? set.charAt(0) <= character && character <= set.charAt(2)
                    : set.indexOf(character) >= 0;
            return found != not && referenceMatch(pattern, end + 1, text, place + 1);
        }
        int letter = mark == '\\' ? at + 1 : at;
        return (mark == '?' || pattern.charAt(letter) == character)
                && referenceMatch(pattern, letter + 1, text, place + 1);
    }

    @Test
    void globAgreesWithAReferenceMatcherOnRandomInput() {
        Random random = new Random(SEED);
        String[] parts = {"a", "b", "c", "a", "b", "?", "*", "*", "[ab]", "[^a]", "[b-c]", "\\*", "\\a"};
        int matching = 0;
        for (int round = 0; round < 100_000; round++) {
            StringBuilder pattern = new StringBuilder("x".repeat(random.nextInt(4) * 31));
            StringBuilder text = new StringBuilder(pattern);
            for (int i = random.nextInt(7); i > 0; i--) {
                pattern.append(parts[random.nextInt(parts.length)]);
            }
            for (int i = random.nextInt(8); i > 0; i--) {
                text.append("abc*".charAt(random.nextInt(4)));
            }
            boolean expected = referenceMatch(pattern.toString(), 0, text.toString(), 0);
            assertEquals(expected, matches(pattern.toString(), text.toString()), pattern + " and " + text);
            matching += expected ? 1 : 0;
            if (expected) {
                byte[] prefix = Glob.prefix(bytes(pattern.toString()));
                assertTrue(text.toString().startsWith(new String(prefix, StandardCharsets.ISO_8859_1)));
            }
        }
        assertTrue(matching > 5_000, "only " + matching + " matched");
    }

    /** Backtracking would take longer than the whole build. */
    @Test
    void pathologicalGlobPatternsDoNotBacktrackExponentially() {
        String key = "a".repeat(60_000);
        assertFalse(matches("*" + "a".repeat(16_000) + "b", key));
        assertFalse(matches("*a".repeat(8_000) + "b", key));
        assertFalse(matches("*?a".repeat(5_000) + "[^a]*", key));
        assertTrue(matches("*a".repeat(8_000), key));
    }
}
