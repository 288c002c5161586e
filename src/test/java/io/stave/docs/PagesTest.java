package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.Transaction;
import io.stave.WriteOptions;
import io.stave.docs.Pages.Block;
import io.stave.docs.Pages.Page;
import java.lang.reflect.Method;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Checks the documentation against the code: links, classes and their members, commands and limits. */
class PagesTest {

    private static final Pattern LINK = Pattern.compile("\\[[^\\]]*\\]\\(([^)\\s]+)\\)");
    private static final Pattern PAGE_PATH = Pattern.compile("docs/[\\w/-]+\\.md");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ +(.*)$");

    /** A Java type name, optionally with members: {@code Stave.open(path)}, {@code RecoveryReport#cuts}. */
    private static final Pattern TYPE =
            Pattern.compile("@?([A-Z][A-Za-z0-9]*[a-z][A-Za-z0-9]*)((?:[.#][A-Za-z_][A-Za-z0-9_]*)*)(?:[(<].*)?");

    private static final Pattern DECLARATION =
            Pattern.compile("\\b(?:class|interface|enum|record)\\s+([A-Z][A-Za-z0-9]*)");

    private static final Pattern FILE = Pattern.compile("[A-Za-z]+\\.(java|md|jar|xml)");

    /** The packages of third-party types that the pages mention. */
    private static final List<String> FOREIGN_PACKAGES = List.of(
            "java.lang",
            "java.io",
            "java.nio",
            "java.nio.channels",
            "java.nio.file",
            "java.time",
            "java.util",
            "java.util.concurrent",
            "java.util.zip",
            "org.jspecify.annotations");

    /** Types of other stores, JRaft, Kafka, Spring and newer JDKs, HTTP headers, and a gRPC method. */
    private static final Set<String> FOREIGN = Set.of(
            "BackupEngine",
            "ReadOptions",
            "RocksDB",
            "TtlDB",
            "WriteBatch",
            "WriteBatchWithIndex",
            "DBMaker",
            "Serializer",
            "MVStore",
            "DataType",
            "PeerId",
            "Endpoint",
            "DslStoreFormat",
            "RangeQuery",
            "KeyQuery",
            "EmitStrategy",
            "KafkaStreams",
            "Processor",
            "Cacheable",
            "ETag",
            "Bearer",
            "Allow",
            "Host",
            "Origin",
            "Watch",
            "Arena",
            "MemorySegment");

    /** A version in a file name or a dependency declaration. */
    private static final Pattern VERSION = Pattern.compile(
            "(?:stave[-_:]|<artifactId>stave</artifactId>\\s*<version>)(\\d+\\.\\d+\\.\\d+(?:[-~][A-Z]+)?)");

    private static final Set<String> PHASES =
            Set.of("clean", "compile", "test-compile", "test", "package", "verify", "install", "deploy");

    @Test
    void noLinkIsBroken() {
        List<String> broken = new ArrayList<>();
        int checked = 0;
        for (Page page : Pages.all()) {
            Matcher link = LINK.matcher(page.prose());
            while (link.find()) {
                String target = link.group(1);
                if (!target.matches("[a-z]+:.*")) {
                    checked++;
                    if (!resolves(page, target)) {
                        broken.add(page + ": " + target);
                    }
                }
            }
        }
        assertEquals(List.of(), broken);
        assertTrue(checked > 10, "only " + checked + " links were found");
    }

    @Test
    void indexListsEveryPage() {
        String index = Pages.page("docs/README.md").prose();
        for (String directory : List.of("manual", "reference", "server", "kafka", "internals")) {
            for (Page page : Pages.in("docs/" + directory)) {
                String link = "(" + directory + "/" + page.path().getFileName() + ")";
                assertTrue(index.contains(link), "docs/README.md does not list " + page);
            }
        }
    }

    @Test
    void manualStaysShort() {
        int words = Pages.in("docs/manual").stream()
                .mapToInt(page -> Pages.text(page.path()).split("\\s+").length)
                .sum();
        assertTrue(words <= 15_000, "the manual has " + words + " words: move details to the reference");
    }

    @Test
    void everyPageNamedInASourceExists() {
        List<String> missing = new ArrayList<>();
        for (Path source : Pages.sources()) {
            Matcher page = PAGE_PATH.matcher(Pages.text(source));
            while (page.find()) {
                if (!Files.exists(Pages.root().resolve(page.group()))) {
                    missing.add(source.getFileName() + ": " + page.group());
                }
            }
        }
        assertEquals(List.of(), missing);
    }

    private static boolean resolves(Page from, String target) {
        int hash = target.indexOf('#');
        String file = URLDecoder.decode(hash < 0 ? target : target.substring(0, hash), StandardCharsets.UTF_8);
        Path path =
                file.isEmpty() ? from.path() : from.path().resolveSibling(file).normalize();
        if (!path.startsWith(Pages.root()) || !Files.exists(path)) {
            return false;
        }
        return hash < 0 || anchors(path).contains(target.substring(hash + 1));
    }

    /** Returns the anchors that GitHub generates for a page's headings. */
    private static Set<String> anchors(Path page) {
        Set<String> anchors = new TreeSet<>();
        Matcher heading = HEADING.matcher(Pages.text(page));
        while (heading.find()) {
            anchors.add(heading.group(1)
                    .strip()
                    .toLowerCase(Locale.ROOT)
                    .replaceAll("[^\\p{L}\\p{N} _-]", "")
                    .replace(' ', '-'));
        }
        return anchors;
    }

    @Test
    void everyTypeNamedInAPageExists() {
        Map<String, String> sourcesByType = sourcesByType();
        List<String> unknown = new ArrayList<>();
        int ours = 0;
        for (Page page : Pages.all()) {
            for (String code : page.inlineCode()) {
                Matcher type = TYPE.matcher(code);
                if (!type.matches() || FILE.matcher(code).matches()) {
                    continue;
                }
                String source = sourcesByType.get(type.group(1));
                if (source == null) {
                    if (!isForeign(type.group(1))) {
                        unknown.add(page + ": " + code);
                    }
                    continue;
                }
                ours++;
                for (String member : type.group(2).split("[.#]")) {
                    if (!Pattern.compile("\\b" + member + "\\b").matcher(source).find()) {
                        unknown.add(page + ": " + code + ", which has no " + member);
                    }
                }
            }
        }
        assertEquals(List.of(), unknown);
        assertTrue(ours > 50, "only " + ours + " of our types were found");
    }

    /** The source of each type declared below {@code src}, nested ones included. */
    private static Map<String, String> sourcesByType() {
        Map<String, String> sources = new HashMap<>();
        for (Path file : Pages.sources()) {
            String source = Pages.text(file);
            Matcher declaration = DECLARATION.matcher(source);
            while (declaration.find()) {
                sources.merge(declaration.group(1), source, String::concat);
            }
        }
        return sources;
    }

    private static boolean isForeign(String name) {
        return FOREIGN.contains(name) || FOREIGN_PACKAGES.stream().anyMatch(in -> isClass(in + "." + name));
    }

    private static boolean isClass(String name) {
        try {
            Class.forName(name, false, PagesTest.class.getClassLoader());
            return true;
        } catch (ClassNotFoundException e) {
            return false;
        }
    }

    @Test
    void everyCommandNamedInAPageExists() {
        List<String> wrong = new ArrayList<>();
        int checked = 0;
        for (Page page : Pages.all()) {
            for (String command : commands(page)) {
                checked++;
                String problem = problem(command);
                if (!problem.isEmpty()) {
                    wrong.add(page + ": " + command + ": " + problem);
                }
            }
        }
        assertEquals(List.of(), wrong);
        assertTrue(checked > 5, "only " + checked + " commands were found");
    }

    private static List<String> commands(Page page) {
        List<String> commands = new ArrayList<>(page.inlineCode());
        for (Block block : page.blocks()) {
            if (Set.of("", "sh", "bash", "console").contains(block.language())) {
                block.lines()
                        .forEach(line -> commands.add(
                                line.replaceFirst("\\s+#.*", "").strip().replaceFirst("^\\$ ", "")));
            }
        }
        commands.removeIf(command -> !command.matches("(\\./|\\.ci/|docs/\\w+/(run|build)|mvn ).*"));
        return commands;
    }

    private static String problem(String command) {
        String[] words = command.split("\\s+");
        if (!words[0].equals("mvn")) {
            if (!Files.isExecutable(Pages.root().resolve(words[0]))) {
                return "no such program";
            }
            return words.length > 1 && words[0].equals("./stave") ? subcommandProblem(words[1]) : "";
        }
        for (int i = 1; i < words.length; i++) {
            String problem;
            if (words[i - 1].equals("-f")) {
                problem = buildProblem(words[i]);
            } else {
                problem = words[i].startsWith("-") ? optionProblem(words[i]) : goalProblem(words[i]);
            }
            if (!problem.isEmpty()) {
                return problem;
            }
        }
        return "";
    }

    private static String subcommandProblem(String word) {
        boolean known = word.startsWith("-")
                || Pages.sources().stream()
                        .filter(file -> file.toString().matches(".*(cli|server).*Command\\.java"))
                        .anyMatch(file -> Pages.text(file).matches("(?s).*name\\s*=\\s*\"" + word + "\".*"));
        return known ? "" : "no subcommand " + word;
    }

    private static String buildProblem(String directory) {
        return Files.exists(Pages.root().resolve(directory).resolve("pom.xml")) ? "" : "no build in " + directory;
    }

    private static String optionProblem(String option) {
        if (option.startsWith("-Donly=")) {
            return buildProblem(option.replace("-Donly=", "src/"));
        }
        Matcher test =
                Pattern.compile("-D(?:test|campaign)='?([A-Za-z]+)(?:#.*)?").matcher(option);
        boolean known = !test.matches()
                || Pages.sources().stream()
                        .anyMatch(file -> file.getFileName().toString().equals(test.group(1) + ".java"));
        return known ? "" : "no test " + option;
    }

    private static String goalProblem(String goal) {
        if (PHASES.contains(goal)) {
            return "";
        }
        String prefix = goal.split(":")[0];
        String pom = Pages.text(Pages.root().resolve("pom.xml"));
        boolean known = goal.contains(":")
                && (pom.contains("<artifactId>maven-" + prefix + "-plugin</artifactId>")
                        || pom.contains("<artifactId>" + prefix + "-maven-plugin</artifactId>"));
        return known ? "" : "no goal " + goal;
    }

    @Test
    void versionsInPagesMatchTheProjectVersion() {
        List<String> others = new ArrayList<>();
        int checked = 0;
        for (Page page : Pages.all()) {
            Matcher version = VERSION.matcher(Pages.text(page.path()));
            while (version.find()) {
                checked++;
                if (!version.group(1).replace('~', '-').equals(Pages.version())) {
                    others.add(page + ": " + version.group());
                }
            }
        }
        assertEquals(List.of(), others);
        assertTrue(checked > 5, "only " + checked + " versions were found");
    }

    @Test
    void limitsInTheReferenceMatchTheCode() {
        String reference = Pages.in("docs/reference").stream().map(Page::prose).collect(Collectors.joining());
        Options options = Options.defaults();
        MergePolicy merges = options.mergePolicy();
        for (String fact : List.of(
                String.format(Locale.ROOT, "1 to %,d bytes", Stave.MAX_KEY_LENGTH),
                String.format(Locale.ROOT, "0 to %,d bytes", Stave.MAX_VALUE_LENGTH),
                String.format(
                        Locale.ROOT,
                        "%,d bytes (%d MiB) of records",
                        Stave.MAX_BATCH_BYTES,
                        Stave.MAX_BATCH_BYTES >> 20),
                String.format(Locale.ROOT, "%,d attempts", Transaction.MAX_ATTEMPTS),
                "`Options.durability` | `" + options.durability() + "`",
                "`Options.createIfMissing` | " + options.createIfMissing(),
                "`Options.segmentLength` | " + (options.segmentLength() >> 20) + " MiB",
                "`Options.blobThreshold` | " + (options.blobThreshold() >> 20) + " MiB",
                "`Options.blobChunkLength` | " + (options.blobChunkLength() >> 20) + " MiB",
                "`Options.uploadLifetime` | " + options.uploadLifetime().toDays() + " days",
                "`Options.scrubPeriod` | " + options.scrubPeriod().toDays() + " days",
                "`Options.asyncBytes` | " + (options.asyncBytes() >> 20) + " MiB",
                "`Options.snapshotBytes` | " + (options.snapshotBytes() >> 20) + " MiB",
                "`Options.keydir` | `" + options.keydir() + "`",
                "`MergePolicy.deadRatio` | " + merges.deadRatio(),
                "`MergePolicy.segmentDeadRatio` | " + merges.segmentDeadRatio(),
                "`MergePolicy.smallSegments` | " + merges.smallSegments(),
                "`MergePolicy.maxDeadRatio` | " + merges.maxDeadRatio(),
                "`WriteOptions.overflow` | `" + WriteOptions.defaults().overflow() + "`")) {
            assertTrue(reference.contains(fact), "the reference does not say: " + fact);
        }
    }

    @Test
    void referenceMentionsEveryOption() {
        String reference = Pages.page("docs/reference/OPTIONS.md").prose();
        for (Class<?> options : List.of(Options.class, WriteOptions.class, MergePolicy.class)) {
            for (Method method : options.getMethods()) {
                String name = "`" + options.getSimpleName() + "." + method.getName() + "`";
                boolean setter = method.getParameterCount() > 0
                        && method.getReturnType() == options
                        && !method.isAnnotationPresent(Deprecated.class);
                assertTrue(!setter || reference.contains(name), "the reference does not say what " + name + " does");
            }
        }
    }
}
