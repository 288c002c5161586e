package io.stave.cli.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Chars;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.StringLength;
import org.junit.jupiter.api.Test;

/** Tests the parsing of durations and byte sizes. */
class UnitParsingTest {

    @Test
    void durationsRequireAUnit() {
        assertEquals(Duration.ofMinutes(90), Durations.parse("90m"));
        for (String wrong : new String[] {"90", "m", "-1s", "0s", "1.5h", "99999999999d"}) {
            IllegalArgumentException refused =
                    assertThrows(IllegalArgumentException.class, () -> Durations.parse(wrong));
            assertTrue(String.valueOf(refused.getMessage()).contains(wrong));
        }
    }

    @Test
    void sizesAreParsedWithBinaryUnits() {
        Map<String, Long> sizes = Map.of(
                "512", 512L, "64K", 65_536L, "10GB", 10L << 30, "1.5 TiB", 3L << 39, "0", 0L, "7e", 7L << 60, "8B", 8L);
        sizes.forEach((text, bytes) -> assertEquals(bytes, Sizes.parse(text), text));
        for (String wrong :
                new String[] {"", "K", "-1", "1.5", "1,5G", "10X", "10GG", "8E", "8388608T", "9223372036854775808"}) {
            IllegalArgumentException refused = assertThrows(IllegalArgumentException.class, () -> Sizes.parse(wrong));
            assertTrue(String.valueOf(refused.getMessage()).contains(wrong));
        }
    }

    @Property(tries = 500, seed = "41")
    void sizeIsParsedExactlyOrRejectedOnOverflow(
            @ForAll @LongRange(min = 0) long count, @ForAll @IntRange(max = 6) int unit) {
        String text = count + (" KMGTPE".charAt(unit) + "B").strip();
        boolean fits = count <= Long.MAX_VALUE >> 10 * unit;
        if (fits) {
            assertEquals(count << 10 * unit, Sizes.parse(text));
        } else {
            assertThrows(IllegalArgumentException.class, () -> Sizes.parse(text));
        }
    }

    @Property(tries = 1_000, seed = "41")
    void arbitraryTextIsParsedOrRejected(
            @ForAll
                    @Chars({'0', '9', '1', '.', ' ', 'm', 's', 'h', 'd', 'K', 'T', 'i', 'B', '-'})
                    @StringLength(max = 14)
                    String text) {
        try {
            assertTrue(Durations.parse(text).toMillis() > 0);
        } catch (IllegalArgumentException e) {
            assertTrue(String.valueOf(e.getMessage()).endsWith(text));
        }
        try {
            assertTrue(Sizes.parse(text) >= 0);
        } catch (IllegalArgumentException e) {
            assertTrue(String.valueOf(e.getMessage()).endsWith(text));
        }
    }
}
