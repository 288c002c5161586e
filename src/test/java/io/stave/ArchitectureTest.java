package io.stave;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toSet;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.tngtech.archunit.ArchConfiguration;
import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import java.lang.module.ModuleDescriptor;
import java.lang.module.ModuleDescriptor.Requires;
import java.lang.module.ModuleDescriptor.Requires.Modifier;
import java.lang.module.ModuleFinder;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** The plan of the packages: which package may use which, what is visible from outside, and what nobody may use. */
class ArchitectureTest {
    /** The package {@code io.stave} itself: the contract, and the value types and exceptions everybody may use. */
    private static final String API = "api";

    private static final String ROOT = "io.stave";

    /** The contract: those who implement or use a whole store may see it, the packages below may not. */
    private static final String CONTRACT = "io.stave.Stave";

    /** What those parts of the cluster may use that look after it as a whole. */
    private static final String[] BELOW_CONTROL = {
        "cluster.machine", "cluster.wire", "cluster.node", "cluster.group", "cluster.route", "cluster.members"
    };

    /**
     * Every package there may be, with all it may use beside itself and the value types of {@link #API}. A package or
     * an arrow that is missing here is a decision to be taken, not a line to be added in passing.
     */
    private static final Map<String, Set<String>> ARROWS = Map.ofEntries(
            Map.entry(API, Set.of("engine")),
            // The keydir to compare with, io to read without a lock, and the package that repairs.
            Map.entry("cli", Set.of("hint", "segment", "blob", "manifest", "keydir", "io", "engine.repair")),
            Map.entry("metrics", Set.of()),
            Map.entry("cache", Set.of()),
            Map.entry("spring", Set.of("cache", "metrics")),
            Map.entry("service", Set.of()),
            // To make place for a checkpoint where that of another store lies, and to keep expired values in files.
            Map.entry("replica", Set.of("service", "replica.form", "replica.feed", "io")),
            Map.entry("replica.form", Set.of("service")),
            Map.entry("replica.feed", Set.of("service")),
            Map.entry("replica.procedures", Set.of("service", "replica")),
            Map.entry(
                    "replica.local",
                    Set.of("service", "replica", "replica.form", "replica.feed", "replica.procedures", "metrics")),
            // To say what is wrong with a file, and the name of the machine; to bring shards together.
            Map.entry("backup", Set.of("io", "service", "replica")),
            partOfCluster("cluster.machine"),
            partOfCluster("cluster.wire", "cluster.machine"),
            partOfCluster("cluster.node", "cluster.machine", "cluster.wire"),
            partOfCluster("cluster.group", "cluster.machine", "cluster.wire", "cluster.node"),
            partOfCluster("cluster.route", "cluster.machine", "cluster.wire", "cluster.node", "cluster.group"),
            partOfCluster(
                    "cluster.members",
                    "cluster.machine",
                    "cluster.wire",
                    "cluster.node",
                    "cluster.group",
                    "cluster.route"),
            partOfCluster("cluster.control", BELOW_CONTROL),
            partOfCluster("cluster.backup", BELOW_CONTROL),
            partOfCluster("cluster.handoff", BELOW_CONTROL),
            partOfCluster(
                    "cluster",
                    "cluster.machine",
                    "cluster.wire",
                    "cluster.node",
                    "cluster.group",
                    "cluster.route",
                    "cluster.members",
                    "cluster.control",
                    "cluster.backup",
                    "cluster.handoff"),
            Map.entry(
                    "server",
                    Set.of(
                            "server.run",
                            "server.migrate",
                            "server.common",
                            "service",
                            "cluster",
                            "cluster.node",
                            "cli",
                            "backup")),
            Map.entry(
                    "server.run",
                    Set.of(
                            "server.connections",
                            "server.http",
                            "server.redis",
                            "server.redis.commands",
                            "server.redis.scripts",
                            "server.redis.channels",
                            "server.common",
                            "server.figures",
                            "service",
                            "replica.local",
                            "cluster",
                            "cluster.node",
                            "cli",
                            "backup")),
            Map.entry("server.connections", Set.of("server.common")),
            Map.entry(
                    "server.http",
                    Set.of(
                            "server.http.grpc",
                            "server.http.routes",
                            "server.http.exchange",
                            "server.console",
                            "server.common",
                            "server.figures",
                            "service")),
            Map.entry(
                    "server.http.grpc",
                    Set.of(
                            "server.http.routes",
                            "server.http.exchange",
                            "server.grpc",
                            "server.common",
                            "server.figures",
                            "service")),
            // To read durations as the command line does.
            Map.entry(
                    "server.http.routes",
                    Set.of(
                            "server.http.exchange",
                            "server.common",
                            "server.figures",
                            "service",
                            "replica.local",
                            "cli")),
            // To write JSON likewise.
            Map.entry("server.http.exchange", Set.of("server.common", "server.figures", "service", "cli")),
            // A copy is written as a server does.
            Map.entry("server.migrate", Set.of("cli", "service", "replica.local", "server.http.routes")),
            Map.entry(
                    "server.redis.commands",
                    Set.of(
                            "server.redis",
                            "server.redis.resp",
                            "server.redis.scripts",
                            "server.redis.channels",
                            "server.common",
                            "server.figures",
                            "service")),
            Map.entry(
                    "server.redis.scripts",
                    Set.of(
                            "server.redis",
                            "server.redis.resp",
                            "server.lua",
                            "server.lua.library",
                            "server.common",
                            "service")),
            // An interpreter, which knows nothing of servers.
            Map.entry("server.lua", Set.of()),
            Map.entry("server.lua.library", Set.of("server.lua")),
            Map.entry(
                    "server.redis",
                    Set.of("server.redis.resp", "server.redis.channels", "server.common", "server.figures", "service")),
            Map.entry("server.redis.channels", Set.of("server.redis.resp", "server.common", "service")),
            Map.entry("server.redis.resp", Set.of("server.common", "service")),
            // The tokens of all nodes, and files that are forced.
            Map.entry(
                    "server.common", Set.of("server.figures", "service", "cluster.machine", "cluster.node", "backup")),
            Map.entry("server.figures", Set.of("service")),
            Map.entry("server.console", Set.of()),
            // What is generated from the protocol files.
            Map.entry("server.grpc", Set.of()),
            uses(
                    "engine",
                    "engine.common",
                    "engine.segments",
                    "engine.disk",
                    "engine.read",
                    "engine.range",
                    "engine.changes",
                    "engine.snapshot",
                    "engine.log",
                    "engine.write",
                    "engine.blob",
                    "engine.merge",
                    "engine.recovery",
                    "engine.readonly",
                    "engine.backup",
                    "engine.stats"),
            uses("engine.repair", "engine.common", "engine.segments"),
            uses(
                    "engine.stats",
                    "engine.common",
                    "engine.segments",
                    "engine.disk",
                    "engine.snapshot",
                    "engine.write",
                    "engine.merge"),
            uses(
                    "engine.readonly",
                    "engine.common",
                    "engine.segments",
                    "engine.read",
                    "engine.changes",
                    "engine.recovery",
                    "engine.stats"),
            uses(
                    "engine.backup",
                    "engine.common",
                    "engine.segments",
                    "engine.snapshot",
                    "engine.log",
                    "engine.write",
                    "engine.recovery"),
            uses("engine.recovery", "engine.common", "engine.segments", "engine.disk"),
            uses(
                    "engine.merge",
                    "engine.common",
                    "engine.segments",
                    "engine.disk",
                    "engine.read",
                    "engine.snapshot",
                    "engine.log",
                    "engine.write"),
            uses("engine.blob", "engine.common", "engine.segments", "engine.disk", "engine.read", "engine.write"),
            uses(
                    "engine.write",
                    "engine.common",
                    "engine.segments",
                    "engine.disk",
                    "engine.read",
                    "engine.snapshot",
                    "engine.log"),
            uses("engine.log", "engine.common", "engine.segments", "engine.disk", "engine.read"),
            uses("engine.snapshot", "engine.common", "engine.segments", "engine.read", "engine.range"),
            uses("engine.changes", "engine.common", "engine.segments", "engine.read", "engine.range"),
            uses("engine.range", "engine.common", "engine.segments", "engine.read"),
            uses("engine.read", "engine.common", "engine.segments"),
            uses("engine.disk", "engine.common", "engine.segments"),
            uses("engine.segments", "engine.common"),
            uses("engine.common", "engine.events"),
            Map.entry("engine.events", Set.of()),
            Map.entry("manifest", Set.of("io")),
            Map.entry("segment", Set.of("io")),
            Map.entry("hint", Set.of("io")),
            Map.entry("blob", Set.of("io")),
            Map.entry("keydir", Set.of()),
            Map.entry("io", Set.of()));

    /** A reader should be able to keep in mind what is in a package. */
    private static final int MOST_CLASSES = 25;

    private static final Set<String> USERS_OF_THE_CONTRACT =
            Set.of(API, "engine", "cli", "cache", "metrics", "spring", "replica", "cluster");

    /** What the library jar leaves out: their dependencies do not reach those who embed the library. */
    private static final Set<String> NOT_LIBRARY = Set.of("cli", "server", "service", "replica", "cluster", "backup");

    private static final Set<String> EXPORTED =
            Set.of("io.stave", "io.stave.cache", "io.stave.metrics", "io.stave.spring");

    /** What a JVM needs to run the library, and what only compiling, the command line, the meters or events need. */
    private static final Set<String> REQUIRED = Set.of("java.base", "jdk.unsupported", "org.agrona");

    private static final Set<String> REQUIRED_STATICALLY = Set.of(
            "chronicle.bytes",
            "chronicle.map",
            "com.fasterxml.jackson.core",
            "info.picocli",
            "io.netty.buffer",
            "io.netty.codec",
            "io.netty.codec.http",
            "io.netty.common",
            "io.netty.handler",
            "io.netty.transport",
            "io.prometheus.metrics.model",
            "io.vertx.core",
            "jdk.jfr",
            "jdk.management",
            "micrometer.core",
            "micrometer.registry.prometheus",
            "org.jspecify",
            "spring.beans",
            "spring.boot",
            "spring.boot.autoconfigure",
            "spring.boot.health",
            "spring.context");

    private static Path location;
    private static JavaClasses classes;

    @BeforeAll
    static void readTheClasses() throws URISyntaxException, ClassNotFoundException {
        location = Path.of(Class.forName(CONTRACT)
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        // The names of what others have written are enough, and reading their classes takes seconds.
        ArchConfiguration.get().setResolveMissingDependenciesFromClassPath(false);
        classes = new ClassFileImporter().importPath(location);
        assertTrue(classes.contain(CONTRACT), "no classes were read from " + location);
    }

    @Test
    void packagesUseOnlyWhatTheirArrowsAllow() {
        classes().should(onlyFollowArrows()).check(classes);
    }

    @Test
    void packagesOfServerAndClusterAreSmall() {
        Map<String, Long> sizes = classes.stream()
                .filter(type -> type.getPackageName().matches("io\\.stave\\.(server|service|replica|cluster)(\\..*)?"))
                .filter(type -> !packageOf(type).equals("server.grpc"))
                .filter(type -> type.isTopLevelClass() && !type.getSimpleName().equals("package-info"))
                .collect(groupingBy(JavaClass::getPackageName, counting()));
        sizes.forEach((name, size) -> assertTrue(size <= MOST_CLASSES, name + " has " + size + " classes"));
    }

    @Test
    void onlyTheContractKnowsTheEngine() {
        noClasses()
                .that(resideInAPackage(ROOT))
                .and(describe("are not the contract", type -> !outermost(type).equals(CONTRACT)))
                .should()
                .dependOnClassesThat(resideInAPackage(ROOT + ".engine.."))
                .check(classes);
    }

    @Test
    void onlyThoseWhoHoldAWholeStoreKnowTheContract() {
        noClasses()
                .that(describe("lie below the engine", type -> !USERS_OF_THE_CONTRACT.contains(programOf(type))))
                .should()
                .dependOnClassesThat(
                        describe("are the contract", type -> outermost(type).equals(CONTRACT)))
                .check(classes);
    }

    /** The edge from the contract to the engine closes the only cycle there may be; without it there is none. */
    @Test
    void noCycleButTheOneThroughOpen() {
        slices().assignedFrom(rooms())
                .should()
                .beFreeOfCycles()
                .ignoreDependency(
                        describe("in io.stave", type -> packageOf(type).equals(API)),
                        describe("in the engine", type -> packageOf(type).equals("engine")))
                .check(classes);
    }

    @Test
    void theCommandLineOnlyInspects() {
        noClasses()
                .that(resideInAPackage(ROOT + ".cli.."))
                .should()
                .dependOnClassesThat(describe(
                        "write segments, hints or manifests",
                        type -> Set.of("hint", "segment", "manifest").contains(packageOf(type))
                                && type.getSimpleName().matches(".*(Appender|Writer|Installer)")))
                .check(classes);
    }

    /**
     * One seam to the file system. Command line, server, cluster and backups have files and folders that are not a
     * store's.
     */
    @Test
    void onlyTheSeamTouchesFiles() {
        noClasses()
                .that(describe("are neither the seam nor a program", type -> !Set.of(
                                "io", "cli", "server", "cluster", "backup")
                        .contains(programOf(type))))
                .should()
                .dependOnClassesThat(describe("open files", type -> type.getName()
                        .matches("java\\.nio\\.file\\.Files"
                                + "|java\\.nio\\.channels\\.(Asynchronous)?FileChannel"
                                + "|java\\.io\\.(File|RandomAccessFile|File(In|Out)putStream|File(Reader|Writer))")))
                .check(classes);
    }

    @Test
    void onlyTheServerOpensSockets() {
        noClasses()
                .that(describe("are not the server", type -> !Set.of("server", "cluster")
                        .contains(programOf(type))))
                .should()
                .dependOnClassesThat(describe("talk to a network", type -> type.getName()
                        .matches("java\\.net\\.(.*Socket.*|.*URLConnection|URL|http\\..*)"
                                + "|java\\.nio\\.channels\\..*(Socket|Datagram).*|javax\\.net\\..*")))
                .check(classes);
    }

    /** The rest of Agrona reaches into the JDK, and fails without a JVM flag. */
    @Test
    void onlyThePartOfAgronaThatNeedsNoFlagsIsUsed() {
        noClasses()
                .should()
                .dependOnClassesThat(describe(
                        "are the part of Agrona that needs flags",
                        type -> type.getPackageName().startsWith("org.agrona")
                                && type.getSimpleName()
                                        .matches("UnsafeApi|BufferUtil|UnsafeBuffer|Expandable.*"
                                                + "|.*ArrayQueue|.*LinkedQueue|.*RingBuffer|MappedResizeableBuffer")))
                .check(classes);
    }

    /** So it stands alone in its jar, without what the command line and the server bring along. */
    @Test
    void theLibraryKnowsNeitherCommandLineNorServer() {
        noClasses()
                .that(describe("are the library", type -> !NOT_LIBRARY.contains(programOf(type))))
                .should()
                .dependOnClassesThat(
                        describe("are not the library", type -> isOurs(type) && NOT_LIBRARY.contains(programOf(type))))
                .check(classes);
        noClasses()
                .that(describe("are the library", type -> !NOT_LIBRARY.contains(programOf(type))))
                .should()
                .dependOnClassesThat(resideInAnyPackage(
                        "picocli..",
                        "com.alipay..",
                        "com.fasterxml.jackson..",
                        "com.google.protobuf..",
                        "io.vertx..",
                        "software.amazon.awssdk..",
                        "io.netty..",
                        "io.prometheus.."))
                .check(classes);
    }

    /** Protocols speak to the service, and never to a store. */
    @Test
    void theServerKnowsStoresOnlyThroughTheService() {
        noClasses()
                .that(resideInAPackage(ROOT + ".server.."))
                .should()
                .dependOnClassesThat(
                        describe("open stores", type -> outermost(type).equals(CONTRACT)))
                .check(classes);
    }

    /** Its rooms use each other one way: what is shared lies below the commands, and Main above them. */
    @Test
    void theCommandLineHasNoCycleOfItsOwn() {
        slices().matching(ROOT + ".cli.(*)..").should().beFreeOfCycles().check(classes);
        noClasses()
                .that(resideInAPackage(ROOT + ".cli.*"))
                .should()
                .dependOnClassesThat(resideInAPackage(ROOT + ".cli"))
                .check(classes);
    }

    /** Reading commands open a store's directory where nothing can be written, and never the real one. */
    @Test
    void theCommandLineCannotWriteAStoresFiles() {
        noClasses()
                .that(resideInAPackage(ROOT + ".cli.."))
                .should()
                .dependOnClassesThat(describe(
                        "write in a store's directory",
                        type -> type.getName().equals(ROOT + ".io.RealDirectory")
                                || type.getName().equals(ROOT + ".io.WritableFile")))
                .check(classes);
    }

    @Test
    void onlyTheMetersKnowMicrometer() {
        noClasses()
                .that(describe("are neither the meters nor the server", type -> !Set.of(
                                "metrics", "spring", "replica", "service", "server", "cluster")
                        .contains(programOf(type))))
                .should()
                .dependOnClassesThat(resideInAPackage("io.micrometer.."))
                .check(classes);
    }

    @Test
    void onlyItsPackageKnowsSpring() {
        noClasses()
                .that(describe(
                        "are not for Spring",
                        type -> !packageOf(type).equals("spring")
                                && !outermost(type).startsWith(ROOT + ".cache.SpringCache")))
                .should()
                .dependOnClassesThat(resideInAnyPackage("org.springframework..", ROOT + ".spring.."))
                .check(classes);
    }

    /** Whoever uses the caches of Spring has not brought it. */
    @Test
    void onlyItsClassesKnowJCache() {
        noClasses()
                .that(describe("are not for JCache", type -> !outermost(type).startsWith(ROOT + ".cache.JCache")))
                .should()
                .dependOnClassesThat(resideInAPackage("javax.cache.."))
                .check(classes);
    }

    /**
     * The library works where nobody has brought Chronicle Map: one method of one class leads to those that load its
     * classes.
     */
    @Test
    void onlyItsKeydirKnowsChronicleMap() {
        noClasses()
                .that(describe(
                        "are not its keydir", type -> !type.getPackageName().equals(ROOT + ".keydir.chronicle")))
                .should()
                .dependOnClassesThat(resideInAPackage("net.openhft.."))
                .check(classes);
        noClasses()
                .that(describe(
                        "are neither its keydir nor the package of keydirs",
                        type -> !type.getPackageName().equals(ROOT + ".keydir.chronicle")
                                && !type.getName().equals(ROOT + ".engine.KeydirHandle")))
                .should()
                .dependOnClassesThat(resideInAPackage(ROOT + ".keydir.chronicle.."))
                .check(classes);
    }

    /** The library works where there is no flight recorder: nobody else may load its classes. */
    @Test
    void onlyTheEventsKnowTheFlightRecorder() {
        noClasses()
                .that(describe("are no events", type -> !packageOf(type).equals("engine.events")))
                .should()
                .dependOnClassesThat(resideInAPackage("jdk.jfr.."))
                .check(classes);
        noClasses()
                .that(describe("are the way to the events", type -> outermost(type)
                        .equals("io.stave.engine.events.JfrEvents")))
                .should()
                .dependOnClassesThat(resideInAPackage("jdk.jfr.."))
                .check(classes);
    }

    @Test
    void onlyTheApiIsExported() {
        ModuleDescriptor module = module();
        assertEquals(ROOT, module.name());
        assertFalse(module.isOpen());
        assertEquals(Set.of(), module.opens(), "nothing is open to reflection");
        assertTrue(
                module.exports().stream().noneMatch(ModuleDescriptor.Exports::isQualified), "exports to all or none");
        assertEquals(
                EXPORTED,
                module.exports().stream().map(ModuleDescriptor.Exports::source).collect(toSet()));
    }

    @Test
    void theModuleRequiresAgronaAndNothingElse() {
        Set<Requires> requires = module().requires();
        assertEquals(
                REQUIRED,
                requires.stream()
                        .filter(required -> !required.modifiers().contains(Modifier.STATIC))
                        .map(Requires::name)
                        .collect(toSet()));
        assertEquals(
                REQUIRED_STATICALLY,
                requires.stream()
                        .filter(required -> required.modifiers().contains(Modifier.STATIC))
                        .map(Requires::name)
                        .collect(toSet()));
    }

    private static ModuleDescriptor module() {
        return ModuleFinder.of(location).find(ROOT).orElseThrow().descriptor();
    }

    private static ArchCondition<JavaClass> onlyFollowArrows() {
        return new ArchCondition<>("only use packages their arrows allow") {
            @Override
            public void check(JavaClass type, ConditionEvents events) {
                Set<String> allowed = ARROWS.get(packageOf(type));
                if (allowed == null) {
                    events.add(SimpleConditionEvent.violated(type, type.getName() + " lies in a package not planned"));
                    return;
                }
                for (Dependency dependency : type.getDirectDependenciesFromSelf()) {
                    JavaClass target = dependency.getTargetClass();
                    if (isOurs(target)
                            && !packageOf(target).equals(API)
                            && !packageOf(target).equals(packageOf(type))
                            && !allowed.contains(packageOf(target))) {
                        events.add(SimpleConditionEvent.violated(type, dependency.getDescription()));
                    }
                }
            }
        };
    }

    private static SliceAssignment rooms() {
        return new SliceAssignment() {
            @Override
            public SliceIdentifier getIdentifierOf(JavaClass type) {
                return isOurs(type) ? SliceIdentifier.of(packageOf(type)) : SliceIdentifier.ignore();
            }

            @Override
            public String getDescription() {
                return "packages";
            }
        };
    }

    private static boolean isOurs(JavaClass type) {
        return type.getPackageName().equals(ROOT) || type.getPackageName().startsWith(ROOT + ".");
    }

    /**
     * The package name below {@code io.stave}, or {@link #API}. Engine, replica, cluster and server are many rooms; of
     * another package those below it are a part, and so are those that are generated for gRPC.
     */
    private static String packageOf(JavaClass type) {
        String program = programOf(type);
        if (!Set.of("engine", "replica", "cluster", "server").contains(program)) {
            return program;
        }
        String name = type.getPackageName().substring(ROOT.length() + 1);
        return name.startsWith("server.grpc.") ? "server.grpc" : name;
    }

    /** The first word of that name. */
    private static String programOf(JavaClass type) {
        return type.getPackageName().startsWith(ROOT + ".")
                ? type.getPackageName().split("\\.")[2]
                : API;
    }

    /** A package of the engine, with those of the others that it may use beside what lies below the engine. */
    private static Map.Entry<String, Set<String>> uses(String name, String... others) {
        Set<String> allowed = new HashSet<>(Set.of("manifest", "segment", "hint", "keydir", "blob", "io"));
        allowed.addAll(Set.of(others));
        return Map.entry(name, Set.copyOf(allowed));
    }

    /** A package of the cluster, with those of it that it may use beside what a server on its own has. */
    private static Map.Entry<String, Set<String>> partOfCluster(String name, String... others) {
        Set<String> allowed = new HashSet<>(Set.of(
                "service", "replica", "replica.form", "replica.feed", "replica.procedures", "backup", "metrics"));
        allowed.addAll(Set.of(others));
        return Map.entry(name, Set.copyOf(allowed));
    }

    private static String outermost(JavaClass type) {
        return type.getBaseComponentType().getName().split("\\$")[0];
    }
}
