package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Maven ignores a test pattern that matches nothing, so a renamed or moved test would silently leave its selection. */
class BuildFilesTest {

    /** A test class, optionally with wildcards and directories. */
    private static final Pattern SELECTOR = Pattern.compile("(?<![\\w.-])[\\w*/]*[a-z*](Test|Properties|IT)\\b");

    @ParameterizedTest
    @ValueSource(strings = {"pom.xml", ".ci/run"})
    void everyTestPatternMatchesAClass(String file) {
        List<String> selectors = SELECTOR.matcher(Pages.text(Pages.root().resolve(file)))
                .results()
                .map(MatchResult::group)
                .toList();
        List<String> sources = Pages.sources().stream()
                .map(source -> source.toString().replace('\\', '/'))
                .toList();
        assertFalse(selectors.isEmpty());
        assertEquals(
                List.of(),
                selectors.stream()
                        .filter(selector ->
                                sources.stream().noneMatch(regex(selector).asPredicate()))
                        .toList());
    }

    private static Pattern regex(String selector) {
        return Pattern.compile("/" + selector.replace("**/", "(.+/)?").replace("*", "[^/]*") + "\\.java$");
    }
}
