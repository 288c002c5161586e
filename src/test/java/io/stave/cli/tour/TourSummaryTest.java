package io.stave.cli.tour;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.cli.terminal.Style;
import io.stave.cli.tour.TourInput.SkippedFile;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how the tour's summary lists skipped files. {@link TourTest} covers the summary as a whole. */
class TourSummaryTest {
    private static final Style GLYPHS = new Style(false, true);

    /** 80 columns minus 2 for indentation. */
    private static final int WIDTH = 78;

    @Test
    void summaryListsAllOversizedFilesButLimitsOtherSkippedOnes() {
        List<SkippedFile> leftOut = new ArrayList<>();
        for (int i = 10; i < 30; i++) {
            leftOut.add(new SkippedFile("link" + i, "a link that leads nowhere", false));
            leftOut.add(new SkippedFile("video" + i, "122.7 MiB, over the limit of 16.0 MiB", true));
        }
        List<String> lines = lines(leftOut);
        assertEquals(21, lines.size());
        assertTrue(lines.get(0).startsWith("skipped   video10 "), lines.get(0));
        assertTrue(lines.get(19).startsWith("          video29 "), lines.get(19));
        assertEquals("          and 20 more", lines.get(20));

        lines = lines(leftOut.stream().filter(file -> !file.tooLong()).toList());
        assertEquals(13, lines.size());
        assertTrue(lines.get(11).startsWith("          link21 "), lines.get(11));
        assertEquals("          and 8 more", lines.get(12));
    }

    @Test
    void longNameDoesNotTruncateTheSizeLimit() {
        String reason = "122.7 MiB, over the limit of 16.0 MiB";
        for (String name :
                List.of("x", "jdk/lib/server/libjvm.so", "a/very/long/path/to/a/file/that/is/far/too/long")) {
            String line = lines(List.of(new SkippedFile(name, reason, true))).get(0);
            assertTrue(line.endsWith("  " + reason), line);
            assertTrue(line.length() <= WIDTH, line);
        }
    }

    @Test
    void namesAndReasonsAreEscapedForTerminal() {
        String line = lines(List.of(new SkippedFile("a\u001b[2J", "b\u001b[2J", false)))
                .get(0);
        assertTrue(line.chars().noneMatch(Character::isISOControl), line);
    }

    private static List<String> lines(List<SkippedFile> leftOut) {
        return TourSummary.leftOut(new TourInput("here", List.of(), leftOut), GLYPHS);
    }
}
