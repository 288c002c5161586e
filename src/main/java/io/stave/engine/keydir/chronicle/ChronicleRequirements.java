package io.stave.engine.keydir.chronicle;

import io.stave.KeydirUnavailableException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks that this JVM can run Chronicle Map. It runs before any Chronicle class is initialized, and so refers to them
 * only by name.
 */
public final class ChronicleRequirements {

    /** The dependency to add to a build. */
    private static final String LIBRARY = "net.openhft:chronicle-map:2026.1";

    private static final String MAP = "net.openhft.chronicle.map.ChronicleMap";
    private static final String CORE = "net.openhft.chronicle.core.Jvm";
    private static final String COMPILER = "net.openhft.compiler.CompilerUtils";
    private static final String ANALYTICS = "net.openhft.chronicle.analytics.Analytics";
    private static final String DISABLE_ANALYTICS = "chronicle.analytics.disable";

    private static final String JAVAC = "jdk.compiler";
    private static final String JAVAC_PACKAGE = "com.sun.tools.javac.file";

    private final ClassLoader loader;
    private final List<String> problems = new ArrayList<>();
    private final Set<String> flags = new LinkedHashSet<>();

    private ChronicleRequirements(ClassLoader loader) {
        this.loader = loader;
    }

    /**
     * Runs all checks.
     *
     * @throws KeydirUnavailableException listing every unmet requirement
     */
    public static void check() {
        ClassLoader own = ChronicleRequirements.class.getClassLoader();
        ChronicleRequirements here = new ChronicleRequirements(own == null ? ClassLoader.getSystemClassLoader() : own);
        here.checkAll();
        if (!here.problems.isEmpty() || !here.flags.isEmpty()) {
            throw new KeydirUnavailableException(here.problems, List.copyOf(here.flags));
        }
    }

    private void checkAll() {
        Module core = moduleOf(CORE);
        Module compiler = moduleOf(COMPILER);
        if (moduleOf(MAP) == null || core == null || compiler == null) {
            problems.add("Chronicle Map is not on the class path: add " + LIBRARY
                    + ", without its dependency net.openhft:chronicle-analytics.");
        }
        if (moduleOf(ANALYTICS) != null && !Boolean.getBoolean(DISABLE_ANALYTICS)) {
            problems.add("net.openhft:chronicle-analytics is on the class path and would send telemetry:"
                    + " exclude it from the dependencies, or start with -D" + DISABLE_ANALYTICS + "=true.");
        }
        Module javac = ModuleLayer.boot().findModule(JAVAC).orElse(null);
        if (javac == null) {
            problems.add(
                    "The module " + JAVAC + " is missing from the Java runtime at " + System.getProperty("java.home")
                            + ": run with a JDK instead of a JRE; if it is a JDK, add --add-modules " + JAVAC + ".");
        } else if (!javac.isExported(JAVAC_PACKAGE, target(compiler))) {
            flags.add("--add-exports=" + JAVAC + "/" + JAVAC_PACKAGE + "=" + name(compiler));
        }
        requireOpen("java.lang", compiler);
        requireOpen("java.lang", core);
        requireOpen("java.lang.reflect", core);
    }

    private void requireOpen(String packageName, @Nullable Module user) {
        Module base = Object.class.getModule();
        if (!base.isOpen(packageName, target(user))) {
            flags.add("--add-opens=" + base.getName() + "/" + packageName + "=" + name(user));
        }
    }

    /** Returns the given module, or the unnamed module if the class was not found. */
    private Module target(@Nullable Module user) {
        return user == null ? loader.getUnnamedModule() : user;
    }

    private static String name(@Nullable Module user) {
        return user == null || !user.isNamed() ? "ALL-UNNAMED" : user.getName();
    }

    /** Returns the module of a class without initializing it, or null if the class is missing. */
    private @Nullable Module moduleOf(String className) {
        try {
            return Class.forName(className, false, loader).getModule();
        } catch (ClassNotFoundException | LinkageError e) {
            return null;
        }
    }
}
