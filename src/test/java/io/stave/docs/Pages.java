package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Gives the documentation tests access to the repository's Markdown pages and Java sources. */
public final class Pages {

    /** Directories of build output and tools. */
    private static final Set<String> SKIPPED = Set.of("target", ".git", ".idea");

    private static final Pattern FENCE = Pattern.compile("^```(.*)$");
    private static final Pattern INLINE_CODE = Pattern.compile("`([^`]+)`");

    private static final Pattern VERSION = Pattern.compile("<artifactId>stave-parent</artifactId>\\s*<version>([^<]+)");

    private Pages() {}

    /** A fenced code block: its language and its lines. */
    record Block(String language, List<String> lines) {

        /** Whether this is the output that follows the command in the first line, where "..." stands for any text. */
        boolean showsOutput(String output) {
            String shown = String.join("\n", lines.subList(1, lines.size()));
            String pattern = Stream.of(shown.split("\\s*\\.\\.\\.\\s*", -1))
                    .map(Pattern::quote)
                    .collect(Collectors.joining(".*", "(?s)", ""));
            return output.lines().collect(Collectors.joining("\n")).matches(pattern);
        }
    }

    /** A page: its prose, without fenced blocks, and the blocks. */
    record Page(Path path, String prose, List<Block> blocks) {

        List<Block> blocks(String language) {
            return blocks.stream()
                    .filter(block -> block.language().equals(language))
                    .toList();
        }

        /** Returns the inline code spans of the prose. */
        List<String> inlineCode() {
            List<String> found = new ArrayList<>();
            Matcher code = INLINE_CODE.matcher(prose);
            while (code.find()) {
                found.add(code.group(1).replaceAll("\\s+", " ").strip());
            }
            return found;
        }

        @Override
        public String toString() {
            return root().relativize(path).toString();
        }
    }

    /** Returns the directory of the pom, where Maven runs tests. */
    public static Path root() {
        Path root = Path.of("").toAbsolutePath();
        assertTrue(Files.exists(root.resolve("pom.xml")), "the tests run in the repository: " + root);
        return root;
    }

    static Page page(String name) {
        return read(root().resolve(name));
    }

    /** Every page of the repository. */
    static List<Page> all() {
        return files(root(), ".md").stream().map(Pages::read).toList();
    }

    /** The pages below a directory, sorted by path. */
    static List<Page> in(String directory) {
        return files(root().resolve(directory), ".md").stream().map(Pages::read).toList();
    }

    /** Every Java source below {@code src}, whatever the source folder. */
    static List<Path> sources() {
        return files(root().resolve("src"), ".java");
    }

    /** Does not descend into skipped directories, whose files change while other tests run. */
    private static List<Path> files(Path top, String suffix) {
        List<Path> found = new ArrayList<>();
        try {
            Files.walkFileTree(top, new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
                    boolean skipped = SKIPPED.contains(directory.getFileName().toString());
                    return skipped ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                    if (file.toString().endsWith(suffix)) {
                        found.add(file);
                    }
                    return FileVisitResult.CONTINUE;
                }
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return found.stream().sorted().toList();
    }

    private static Page read(Path path) {
        StringBuilder prose = new StringBuilder();
        List<Block> blocks = new ArrayList<>();
        Block open = null;
        for (String line : text(path).split("\n", -1)) {
            Matcher fence = FENCE.matcher(line);
            if (fence.matches() && open == null) {
                open = new Block(fence.group(1).strip(), new ArrayList<>());
                blocks.add(open);
            } else if (fence.matches()) {
                open = null;
            } else if (open != null) {
                open.lines().add(line);
            } else {
                prose.append(line).append('\n');
            }
        }
        assertTrue(open == null, path + ": a fenced block is not closed");
        return new Page(path, prose.toString(), List.copyOf(blocks));
    }

    /** The version that the pom builds. */
    public static String version() {
        Matcher version = VERSION.matcher(text(root().resolve("pom.xml")));
        assertTrue(version.find(), "pom.xml has no version");
        return version.group(1);
    }

    static String text(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
