package io.stave.mutation;

import io.stave.mutation.Mutant.Edit;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Parses the mutant lists, one per part of the code. Mutants are separated by lines of dashes.
 *
 * <pre>
 *   a write group is published before it is fsynced
 *   upholds: I1, I2
 *   in: io/stave/engine/write/GroupCommit.java
 *   detected by: SyncDurabilityTest
 *   tried: in CI
 *   replace:
 *               if (group.force()) {
 *   with:
 *               if (false) {
 *   ----
 * </pre>
 *
 * <p>Outside the code, lines that start with {@code #} are comments. Mutants without {@code tried} are run before a
 * release. A further {@code in}, {@code replace} and {@code with} edit a second file.
 *
 * <p>The server's list of seeded bugs has the same format, with {@code breaks} naming a guarantee. There,
 * {@code detected by} names only simulations, because the full cluster tests are expected to find these bugs.
 */
final class Mutants {

    private static final String IN = "in: ";
    private static final String END = "----";

    private Mutants() {}

    static List<Mutant> engine() {
        return read("engine.txt");
    }

    static List<Mutant> simulation() {
        return read("simulation.txt");
    }

    static List<Mutant> read(String list) {
        List<Mutant> mutants = new ArrayList<>();
        List<String> entry = new ArrayList<>();
        for (String line : lines(list)) {
            if (line.startsWith(END)) {
                mutants.add(parse(entry));
                entry.clear();
            } else if (!entry.isEmpty() || !(line.isBlank() || line.startsWith("#"))) {
                entry.add(line);
            }
        }
        if (!entry.isEmpty()) {
            throw new IllegalStateException("the last mutant of " + list + " does not end with " + END);
        }
        return mutants;
    }

    private static Mutant parse(List<String> entry) {
        if (entry.stream().filter(line -> line.startsWith("upholds: ")).count() > 1) {
            throw new IllegalStateException("missing " + END + " after mutant '" + entry.get(0) + "'");
        }
        List<Edit> edits = new ArrayList<>();
        int end = entry.size();
        for (int start = end - 1; start > 0; start--) {
            if (entry.get(start).startsWith(IN)) {
                edits.add(0, edit(entry.subList(start, end)));
                end = start;
            }
        }
        if (edits.isEmpty()) {
            throw new IllegalStateException("no " + IN + "in " + entry);
        }
        return new Mutant(entry.get(0), field(entry, "upholds: "), edits, tests(entry), entry.contains("tried: in CI"));
    }

    private static Edit edit(List<String> lines) {
        int replace = lines.indexOf("replace:");
        int with = lines.indexOf("with:");
        if (replace < 0 || with < replace) {
            throw new IllegalStateException("no replace: and with: in " + lines);
        }
        return new Edit(
                field(lines, IN), code(lines.subList(replace + 1, with)), code(lines.subList(with + 1, lines.size())));
    }

    /** Returns no tests if the entry names a broken guarantee instead. */
    private static List<String> tests(List<String> entry) {
        return entry.stream().noneMatch(line -> line.startsWith("detected by: "))
                        && entry.stream().anyMatch(line -> line.startsWith("breaks: "))
                ? List.of()
                : List.of(field(entry, "detected by: ").split(", "));
    }

    private static String field(List<String> entry, String name) {
        return entry.stream()
                .filter(line -> line.startsWith(name))
                .map(line -> line.substring(name.length()))
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("no " + name + "in " + entry));
    }

    private static String code(List<String> lines) {
        return lines.isEmpty() ? "" : String.join("\n", lines) + "\n";
    }

    private static List<String> lines(String name) {
        try (InputStream list = Mutants.class.getResourceAsStream(name)) {
            if (list == null) {
                throw new IllegalStateException("there is no " + name);
            }
            return new String(list.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
