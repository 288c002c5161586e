package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Maven ignores a test pattern that matches nothing, so a renamed or moved test would silently leave its selection. */
class BuildFilesTest {

    /** A test class, optionally with wildcards and directories. */
    private static final Pattern SELECTOR = Pattern.compile("(?<![\\w.-])[\\w*/]*[a-z*](Test|Properties|IT)\\b");

    /** Lincheck's tests are one step of their own. */
    private static final Pattern TEST_CLASS =
            Pattern.compile("/java/io/stave/(.*(?<!Lincheck)(Test|Properties|IT))\\.java$");

    private static final Pattern ENTRY = Pattern.compile("(?m)^ *\\d+ ([\\w.]+)$");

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

    /** A long test that is missing from the table would never run in CI. */
    @Test
    void tableListsExactlyTheClassesWithLongTests() {
        Set<String> tagged = new TreeSet<>();
        for (Path source : Pages.sources()) {
            Matcher name = TEST_CLASS.matcher(source.toString().replace('\\', '/'));
            if (name.find() && Pages.text(source).contains("Tag(\"long\")")) {
                tagged.add(name.group(1).replace('/', '.'));
            }
        }
        List<String> listed = ENTRY.matcher(Pages.text(Pages.root().resolve(".ci/long-tests")))
                .results()
                .map(entry -> entry.group(1))
                .toList();
        assertEquals(
                List.of(),
                listed.stream().filter(name -> !tagged.contains(name)).toList(),
                "have no long test");
        listed.forEach(tagged::remove);
        assertEquals(Set.of(), tagged, "are missing from .ci/long-tests");
    }

    private static Pattern regex(String selector) {
        return Pattern.compile("/" + selector.replace("**/", "").replace("*", "[^/]*") + "\\.java$");
    }
}
