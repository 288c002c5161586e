package io.stave.mutation;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * A line or two of the code that uphold something, and what is to stand there instead.
 *
 * @param name what the mutant does wrong, in words
 * @param upholds the invariants that the lines uphold, as in DURABILITY.md
 * @param edits each in another file; more than one where the code has a second guard
 * @param tests simple names of the test classes of which at least one must convict it
 * @param often whether that is tried in every build
 */
record Mutant(String name, String upholds, List<Edit> edits, List<String> tests, boolean often) {

    private static final Path SOURCES = Path.of("src", "main", "java");

    Mutant {
        edits = List.copyOf(edits);
        tests = List.copyOf(tests);
    }

    /**
     * The change of one place.
     *
     * @param source the file below {@code src/main/java}
     * @param original the lines, which occur once in the file
     * @param replacement what stands there instead; may be empty
     */
    record Edit(String source, String original, String replacement) {

        /** How often the original occurs: it must be once. */
        int occurrences() throws IOException {
            String text = text();
            int count = 0;
            for (int at = text.indexOf(original); at >= 0; at = text.indexOf(original, at + 1)) {
                count++;
            }
            return count;
        }

        /** The source with the change made. */
        String mutated() throws IOException {
            return text().replace(original, replacement);
        }

        private String text() throws IOException {
            return Files.readString(SOURCES.resolve(source));
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
