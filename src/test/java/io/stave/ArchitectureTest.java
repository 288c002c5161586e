package io.stave;

import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static java.util.stream.Collectors.toCollection;
import static java.util.stream.Collectors.toSet;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import com.tngtech.archunit.ArchConfiguration;
import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.stave.engine.Engine;
import io.stave.engine.Maintenance;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.WritePath;
import io.stave.engine.events.JfrEvents;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.lang.module.ModuleDescriptor;
import java.lang.module.ModuleDescriptor.Requires;
import java.lang.module.ModuleFinder;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The layers, and what each may depend on.
 *
 * <pre>
 * adapters --&gt; API &lt;--&gt; engine
 *               ^          ^
 * backup -------+----------+
 *   ^           |          |
 * cli ----------+----------+
 * </pre>
 *
 * All of them share the value types in {@code internal}, which use no other layer. API, adapters, backup, engine and
 * those types make up the library jar. The crash test kit uses only the API, except for its {@code Recorder}, and
 * nothing uses it.
 */
@Tag("checks")
class ArchitectureTest {
    private static final DescribedPredicate<JavaClass> API = resideInAPackage("io.stave");
    private static final DescribedPredicate<JavaClass> ADAPTERS =
            resideInAnyPackage("io.stave.cache..", "io.stave.metrics..", "io.stave.spring..");
    private static final DescribedPredicate<JavaClass> BACKUP = resideInAPackage("io.stave.backup..");
    private static final DescribedPredicate<JavaClass> ENGINE = resideInAPackage("io.stave.engine..");
    private static final DescribedPredicate<JavaClass> INTERNAL = resideInAPackage("io.stave.internal");
    private static final DescribedPredicate<JavaClass> CLI = resideInAPackage("io.stave.cli..");
    private static final DescribedPredicate<JavaClass> CRASH_TEST = resideInAPackage("io.stave.crashtest..");
    private static final DescribedPredicate<JavaClass> LIBRARY =
            API.or(ADAPTERS).or(BACKUP).or(ENGINE).or(INTERNAL);

    private static final DescribedPredicate<JavaClass> STAVE = belongToAnyOf(Stave.class);
    private static final DescribedPredicate<JavaClass> ENGINE_IO = resideInAPackage("io.stave.engine.io..");

    static final DescribedPredicate<? super JavaClass> NEEDS_JVM_FLAGS =
            nameMatching("org\\.agrona(\\..*)?\\.(UnsafeApi|BufferUtil|UnsafeBuffer|Expandable.*"
                    + "|.*ArrayQueue|.*LinkedQueue|.*RingBuffer|MappedResizeableBuffer)");

    private static Path location;
    private static JavaClasses classes;

    @BeforeAll
    static void importClasses() throws URISyntaxException {
        location = Path.of(
                Stave.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        // The rules need only the names of third-party classes, and reading those classes takes seconds.
        ArchConfiguration.get().setResolveMissingDependenciesFromClassPath(false);
        classes = new ClassFileImporter().importPath(location);
    }

    @Test
    void layersDependOnlyOnLowerLayers() {
        var layers = layeredArchitecture().consideringOnlyDependenciesInLayers();
        layers = layers.layer("API").definedBy(API);
        layers = layers.layer("adapters").definedBy(ADAPTERS);
        layers = layers.layer("backup").definedBy(BACKUP);
        layers = layers.layer("engine").definedBy(ENGINE);
        layers = layers.layer("internal").definedBy(INTERNAL);
        layers = layers.layer("cli").definedBy(CLI);
        layers = layers.layer("crashtest").definedBy(CRASH_TEST);

        layers = layers.whereLayer("API").mayOnlyAccessLayers("engine", "internal");
        layers = layers.whereLayer("engine").mayOnlyAccessLayers("API", "internal");
        layers = layers.whereLayer("internal").mayNotAccessAnyLayer();
        layers = layers.whereLayer("adapters").mayOnlyAccessLayers("API", "internal");
        layers = layers.whereLayer("backup").mayOnlyAccessLayers("API", "engine", "internal");
        layers = layers.whereLayer("cli").mayOnlyAccessLayers("API", "backup", "engine", "internal");
        layers = layers.whereLayer("crashtest").mayOnlyAccessLayers("API");
        layers = layers.whereLayer("crashtest").mayNotBeAccessedByAnyLayer();
        // The recorder runs only in child JVMs, which have the engine on their class path.
        layers = layers.ignoreDependency(nameMatching("io\\.stave\\.crashtest\\.Recorder"), ENGINE.or(INTERNAL));
        layers.ensureAllClassesAreContainedInArchitecture().check(classes);

        forbid(API.and(not(STAVE)), ENGINE);
        forbid(STAVE, ENGINE.and(not(belongToAnyOf(Engine.class, ReadOnlyEngine.class))));
    }

    /** The one exception is {@code Stave}, which creates the engine and its transactions. */
    @Test
    void packagesHaveNoCycles() {
        slices().matching("io.(**)")
                .should()
                .beFreeOfCycles()
                .ignoreDependency(STAVE, ENGINE)
                .check(classes);
    }

    /** A class that names {@code Stave} depends on the whole engine. */
    @Test
    void onlyTheEngineAndItsTransactionsNameStave() {
        String allowed = "Engine|ReadOnlyEngine|ApiBackend|EngineBackend|OpenTransaction|RetryLoop|TransactionContext";
        forbid(ENGINE.and(not(nameMatching(".*\\.(" + allowed + ")(\\$.*)?"))), STAVE);
    }

    /**
     * Only the classes that wire a store, its statistics, transactions and the purge of drops know what is built on the
     * core.
     */
    @Test
    void coreDependsOnNoQuery() {
        var builtOnTheCore = resideInAnyPackage(
                "io.stave.engine",
                "io.stave.engine.query..",
                "io.stave.engine.transaction",
                "io.stave.engine.drop",
                "io.stave.engine.stats");
        var coreParts = belongToAnyOf(WritePath.class, Maintenance.class);
        forbid(
                ENGINE.and(not(builtOnTheCore)).or(coreParts),
                resideInAnyPackage("io.stave.engine.query..", "io.stave.engine.transaction", "io.stave.engine.drop"));
    }

    /** Any other lock would escape the check of the lock order. */
    @Test
    void engineCreatesItsExclusiveLocksWithARank() {
        forbid(ENGINE.and(not(belongToAnyOf(Mutex.class))), belongToAnyOf(ReentrantLock.class));
    }

    /** The simulation would neither control nor reproduce anything else. It has no real files. */
    @Test
    void engineGetsTimeThreadsAndRandomNumbersOnlyFromThePlatform() {
        String calls = "java\\.lang\\.System\\.(nanoTime|currentTimeMillis).*|java\\.time\\.\\w+\\.now\\(\\)"
                + "|java\\.lang\\.Thread\\.(<init>|sleep|yield).*|java\\.util\\.\\w*Random\\.<init>\\(\\)"
                + "|.*(LockSupport|ThreadLocalRandom|SecureRandom|CountDownLatch|Executors)\\..*"
                + "|.*(Condition\\.await|Semaphore\\.acquire|Future\\.(join|get)\\().*";
        Set<String> ofRealFiles =
                Set.of("PinnedDirectory", "PositionalChannel", "UninterruptibleMapper", "UnpackedLibraries");
        Set<String> callers = classesCalling(ENGINE.or(BACKUP), calls);
        callers.removeAll(ofRealFiles);
        assertEquals(Set.of("ControlledThread", "Platform", "RandomBytes", "Scheduler"), callers);
    }

    /** On a full heap, a read lock can stay held, and an executor can lose a task (I22). */
    @Test
    void engineAvoidsClassesThatAFullHeapBreaks() {
        forbid(
                resideInAPackage("io.stave.engine.."),
                nameMatching("java\\.util\\.concurrent\\.(locks\\.ReentrantReadWriteLock|ThreadPoolExecutor)"));
    }

    /** Fault injection replaces {@code engine.io}, and would miss any other file access. */
    @Test
    void libraryAccessesFilesOnlyThroughEngineIo() {
        forbid(
                LIBRARY.and(not(ENGINE_IO)),
                nameMatching("java\\.nio\\.file\\.Files|java\\.nio\\.channels\\.(Asynchronous)?FileChannel"
                        + "|java\\.io\\.(File|RandomAccessFile|File(In|Out)putStream|File(Reader|Writer))"));
    }

    @Test
    void cliWritesStoreFilesOnlyThroughTheEngine() {
        forbid(CLI, belongToAnyOf(RealDirectory.class, WritableFile.class));
        forbid(
                CLI,
                nameMatching("io\\.stave\\.engine\\.format\\.(hint|segment|manifest)\\..*(Appender|Writer|Installer)"));
    }

    @Test
    void nothingOpensSockets() {
        forbid(not(CRASH_TEST), nameMatching("java\\.net\\.URL")); // class loaders name their jars by URL
        forbid(
                LIBRARY.or(CLI).or(CRASH_TEST),
                nameMatching("java\\.net\\.(.*Socket.*|.*URLConnection|http\\..*)"
                        + "|java\\.nio\\.channels\\..*(Socket|Datagram).*|javax\\.net\\..*"));
    }

    @Test
    void libraryUsesNoDependencyOfTheCli() {
        forbid(LIBRARY, resideInAnyPackage("picocli..", "com.fasterxml.."));
    }

    /** The library must load when these are absent. */
    @Test
    void optionalDependenciesAreConfinedToTheirAdapters() {
        var spring = resideInAPackage("io.stave.spring..");
        forbid(
                LIBRARY.and(not(spring.or(resideInAPackage("io.stave.metrics..")))),
                resideInAPackage("io.micrometer.."));
        forbid(
                not(spring.or(nameMatching("io\\.stave\\.cache\\.SpringCache.*"))),
                spring.or(resideInAPackage("org.springframework..")));
        forbid(not(nameMatching("io\\.stave\\.cache\\.JCache.*")), resideInAPackage("javax.cache.."));

        forbid(not(resideInAPackage("io.stave.engine.format.compression")), resideInAPackage("com.github.luben.."));

        var chronicle = resideInAPackage("io.stave.engine.keydir.chronicle");
        forbid(not(chronicle), resideInAPackage("net.openhft.."));
        forbid(not(chronicle.or(nameMatching("io\\.stave\\.engine\\.storage\\.KeydirHandle"))), chronicle);

        var events = resideInAPackage("io.stave.engine.events");
        forbid(not(events.and(not(belongToAnyOf(JfrEvents.class)))), resideInAPackage("jdk.jfr.."));
    }

    @Test
    void noAgronaClassThatNeedsJvmFlagsIsUsed() {
        forbid(LIBRARY.or(CLI), NEEDS_JVM_FLAGS);
    }

    /**
     * A virtual thread that blocks in a monitor keeps its carrier before Java 24, so the library uses locks instead.
     * {@code ProcessLock} needs the only kind of lock that class loaders share, and holds it for a few system calls.
     */
    @Test
    void libraryUsesNoMonitors() throws IOException {
        Pattern comment = Pattern.compile("//.*|(?s:/\\*.*?\\*/)");
        Pattern keyword = Pattern.compile("\\bsynchronized\\b");
        Set<String> users = new TreeSet<>();
        for (JavaClass type : classes.that(LIBRARY)) {
            if (type.isTopLevelClass()) {
                Path source = Path.of("src/main/java", type.getName().replace('.', '/') + ".java");
                if (keyword.matcher(comment.matcher(Files.readString(source)).replaceAll(""))
                        .find()) {
                    users.add(type.getSimpleName());
                }
            }
        }
        assertEquals(Set.of("ProcessLock"), users);
        assertEquals(
                Set.of(), libraryClassesCalling("java\\..*(Thread\\.join|\\.wait|\\.timedWait|\\.timedJoin)\\(.*"));
    }

    /** {@code ByteArrayInputStream} and others hold their monitor while they write to the target. */
    @Test
    void libraryLetsNoStreamCallItBack() {
        assertEquals(Set.of(), libraryClassesCalling("java\\.io\\..*\\.(transferTo|writeTo)\\(.*"));
    }

    /** Concurrent and synchronized maps call these functions in a monitor. */
    @Test
    void onlyReviewedClassesPassFunctionsToSharedMaps() {
        // Their functions only allocate or count, or go to an unshared map.
        Set<String> reviewed = Set.of(
                "KeyLocks",
                "OpenSnapshot",
                "RecordLoader",
                "SegmentLoader",
                "SortedKeys",
                "SpringCache",
                "Truncations");
        Set<String> users = libraryClassesCalling(".*ConcurrentHashMap\\.<init>.*|.*Collections\\.synchronizedMap.*");
        users.retainAll(libraryClassesCalling("java\\.util\\..*Map\\.(compute|merge).*"));
        users.removeAll(reviewed);
        assertEquals(Set.of(), users);
    }

    /** On Java 17, the JDK caches the method handles of a generated {@code equals}, and with them the class loader. */
    @Test
    void libraryCallsNoGeneratedEqualsOfARecord() {
        Set<String> calls = classes.that(LIBRARY).stream()
                .flatMap(type -> type.getMethodCallsFromSelf().stream())
                .filter(call ->
                        call.getName().equals("equals") && call.getTargetOwner().isRecord())
                // The generated method consists of one invokedynamic, and those written by hand use instanceof.
                .filter(call -> call.getTarget().resolveMember().stream()
                        .anyMatch(method -> method.getInstanceofChecks().isEmpty()))
                .map(call -> call.getOriginOwner().getSimpleName() + "."
                        + call.getOrigin().getName())
                .collect(toCollection(TreeSet::new));
        assertEquals(Set.of("ManifestFile.install"), calls, "only assertions may");
    }

    private static Set<String> libraryClassesCalling(String regex) {
        return classesCalling(LIBRARY, regex);
    }

    /** Returns the names of the top-level classes that contain such a call. */
    private static Set<String> classesCalling(DescribedPredicate<JavaClass> among, String regex) {
        Pattern target = Pattern.compile(regex);
        return classes.that(among).stream()
                .filter(type -> type.getCodeUnitCallsFromSelf().stream()
                        .anyMatch(call ->
                                target.matcher(call.getTarget().getFullName()).matches()))
                .map(type -> type.getName().replaceAll(".*\\.|\\$.*", ""))
                .collect(toCollection(TreeSet::new));
    }

    @Test
    void moduleExportsOnlyApiAndAdaptersAndRequiresOnlyAgrona() {
        ModuleDescriptor module =
                ModuleFinder.of(location).find("io.stave").orElseThrow().descriptor();
        assertFalse(module.isOpen());
        assertEquals(Set.of(), module.opens());
        assertEquals(
                Set.of("io.stave", "io.stave.backup", "io.stave.cache", "io.stave.metrics", "io.stave.spring"),
                module.exports().stream().map(Object::toString).collect(toSet()));
        assertEquals(
                Set.of("java.base", "jdk.unsupported", "org.agrona"),
                module.requires().stream()
                        .filter(required -> !required.modifiers().contains(Requires.Modifier.STATIC))
                        .map(Requires::name)
                        .collect(toSet()));
    }

    private static void forbid(
            DescribedPredicate<? super JavaClass> users, DescribedPredicate<? super JavaClass> dependencies) {
        noClasses().that(users).should().dependOnClassesThat(dependencies).check(classes);
    }
}
