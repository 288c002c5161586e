package io.stave.mutation;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * A small source change that violates an invariant.
 *
 * @param name a description of the injected bug
 * @param upholds the invariants that the original lines enforce, as in RECOVERY.md
 * @param edits one per file; more than one if the code has a second guard
 * @param tests simple names of the test classes, at least one of which must fail
 * @param often whether {@link MutationSampleTest} runs it
 */
record Mutant(String name, String upholds, List<Edit> edits, List<String> tests, boolean often) {

    /** A comment, a string or character literal, a word, or any other character. */
    private static final Pattern TOKEN =
            Pattern.compile("//.*|(?s:/\\*.*?\\*/)|\"(?:\\\\.|[^\"\\\\\n])*+\"|'(?:\\\\.|[^'\\\\\n])++'|\\w+|\\S");

    Mutant {
        edits = List.copyOf(edits);
        tests = List.copyOf(tests);
    }

    /**
     * Replaces one passage of a file. If the passage does not occur verbatim, whitespace and comments are ignored, so
     * that reformatting does not invalidate the lists.
     *
     * @param source the file below the source root of the store or the server
     * @param original the passage, which must occur exactly once
     * @param replacement may be empty
     */
    record Edit(String source, String original, String replacement) {

        private record Span(int start, int end) {}

        int occurrences() throws IOException {
            return find(text()).size();
        }

        /** Returns the source with the edit applied. */
        String mutated() throws IOException {
            return applyTo(text());
        }

        String applyTo(String text) {
            List<Span> spans = find(text);
            if (spans.size() != 1) {
                throw new IllegalStateException(spans.size() + " occurrences in " + source + " of\n" + original);
            }
            return text.substring(0, spans.get(0).start())
                    + replacement
                    + text.substring(spans.get(0).end());
        }

        private List<Span> find(String text) {
            List<Span> spans = new ArrayList<>();
            for (int at = text.indexOf(original); at >= 0; at = text.indexOf(original, at + 1)) {
                spans.add(new Span(at, at + original.length()));
            }
            if (!spans.isEmpty()) {
                return spans;
            }
            List<MatchResult> tokens = tokens(text);
            List<String> words = tokens.stream().map(MatchResult::group).toList();
            List<String> wanted =
                    tokens(original).stream().map(MatchResult::group).toList();
            for (int at = 0; !wanted.isEmpty() && at + wanted.size() <= words.size(); at++) {
                if (words.subList(at, at + wanted.size()).equals(wanted)) {
                    spans.add(new Span(
                            tokens.get(at).start(),
                            tokens.get(at + wanted.size() - 1).end()));
                }
            }
            return spans;
        }

        private static List<MatchResult> tokens(String code) {
            return TOKEN.matcher(code)
                    .results()
                    .filter(token ->
                            !token.group().startsWith("//") && !token.group().startsWith("/*"))
                    .toList();
        }

        private String text() throws IOException {
            String build = source.startsWith("io/stave/server/") ? "src/server" : "src";
            return Files.readString(Path.of(build, "main", "java", source));
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
