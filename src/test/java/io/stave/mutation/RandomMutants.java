package io.stave.mutation;

import io.stave.Stave;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pitest.classinfo.ClassName;
import org.pitest.classpath.ClassloaderByteArraySource;
import org.pitest.mutationtest.engine.Mutater;
import org.pitest.mutationtest.engine.MutationDetails;
import org.pitest.mutationtest.engine.gregor.GregorMutater;
import org.pitest.mutationtest.engine.gregor.config.Mutator;

/** The mutants that PIT's default operators make of the code that writes, recovers, merges, drops and repairs. */
final class RandomMutants {

    private static final List<String> PACKAGES =
            List.of("write", "log", "blob", "segments", "recovery", "merge", "drop", "backup", "repair", "damage");

    /** Methods that the compiler writes, or that only describe. */
    private static final Pattern IGNORED_METHOD =
            Pattern.compile("<clinit>|toString|hashCode|equals|valueOf|values|\\$values");

    private static final Pattern GENERATED_LINE = Pattern.compile("assert .*|(\\w+ )?record .*|}|(} catch|try) \\(.*");

    private static final Path SOURCES = Path.of("src", "main", "java");

    private final Mutater mutater = new GregorMutater(
            new ClassloaderByteArraySource(Stave.class.getClassLoader()),
            method -> !IGNORED_METHOD.matcher(method.getName()).matches(),
            Mutator.newDefaults());

    /** Returns all of them, in an order that the seed chooses. Any prefix is a random sample. */
    List<MutationDetails> shuffled(long seed) throws IOException {
        Path classes = Path.of(
                Stave.class.getProtectionDomain().getCodeSource().getLocation().getPath());
        List<MutationDetails> all = new ArrayList<>();
        for (String name : PACKAGES) {
            try (Stream<Path> files = Files.list(classes.resolve("io/stave/engine/" + name))) {
                files.map(file -> classes.relativize(file).toString().replace(".class", ""))
                        .sorted()
                        .forEach(type -> all.addAll(mutater.findMutations(ClassName.fromString(type))));
            }
        }
        Set<String> seen = new HashSet<>();
        all.removeIf(mutant -> isGenerated(mutant) || (isInFinally(mutant) && !seen.add(place(mutant))));
        Collections.shuffle(all, new Random(seed));
        return all;
    }

    /** PIT's own runner leaves these out too: assertions, accessors of records, and the code of try-with-resources. */
    private static boolean isGenerated(MutationDetails mutant) {
        return GENERATED_LINE.matcher(line(mutant)).matches()
                || mutant.getDescription().endsWith("Throwable::addSuppressed");
    }

    /** The compiler copies such a block for each exit. Only the first copy counts. */
    private static boolean isInFinally(MutationDetails mutant) {
        List<String> lines = source(mutant);
        int depth = Integer.MAX_VALUE;
        for (int i = mutant.getLineNumber() - 1; i >= 0; i--) {
            String code = lines.get(i).stripLeading();
            int indent = lines.get(i).length() - code.length();
            if (!code.isEmpty() && indent < depth) {
                if (code.equals("} finally {")) {
                    return true;
                }
                depth = indent;
            }
        }
        return false;
    }

    private static String place(MutationDetails mutant) {
        return mutant.getClassName() + ":" + mutant.getLineNumber() + " " + mutant.getDescription();
    }

    /** Writes a mutant's class into a directory that goes first on the class path. */
    void write(MutationDetails mutant, Path into) throws IOException {
        Path file = into.resolve(mutant.getClassName().asInternalName() + ".class");
        Files.createDirectories(file.getParent());
        Files.write(file, mutater.getMutation(mutant.getId()).getBytes());
    }

    /** Identifies a mutant, as long as its class does not change. */
    static String name(MutationDetails mutant) {
        return mutant.getFilename() + ":" + mutant.getLineNumber() + " " + mutant.getMethod() + "#"
                + mutant.getFirstIndex() + " " + mutant.getDescription().replace("io/stave/engine/", "");
    }

    static String line(MutationDetails mutant) {
        return source(mutant).get(Math.max(1, mutant.getLineNumber()) - 1).strip();
    }

    private static List<String> source(MutationDetails mutant) {
        Path source = SOURCES.resolve(mutant.getClassName().getPackage().asInternalName())
                .resolve(mutant.getFilename());
        try {
            return Files.readAllLines(source);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
