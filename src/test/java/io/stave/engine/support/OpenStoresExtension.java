package io.stave.engine.support;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.common.Scheduler;
import io.stave.engine.common.Worker;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * Fails each test that leaves a store open, whose threads or lock would disturb later tests. A class with
 * {@link AfterAll} may share stores between its tests, and is checked at its end. JUnit loads this for all tests.
 *
 * <p>An inline store on a simulated disk holds nothing but heap, and crash tests abandon those on purpose.
 */
public final class OpenStoresExtension implements AfterEachCallback, AfterAllCallback {

    /** Each leak fails one test, not all later ones. */
    private static final Set<Object> REPORTED = new HashSet<>();

    @Override
    public void afterEach(ExtensionContext context) throws Exception {
        if (!sharesStores(context.getRequiredTestClass())) {
            check();
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws Exception {
        if (!sharesStores(context.getRequiredTestClass().getEnclosingClass())) {
            check();
        }
    }

    private static boolean sharesStores(@Nullable Class<?> tests) {
        return tests != null
                && (sharesStores(tests.getEnclosingClass())
                        || !AnnotationSupport.findAnnotatedMethods(
                                        tests, AfterAll.class, HierarchyTraversalMode.TOP_DOWN)
                                .isEmpty());
    }

    static void check() throws Exception {
        Set<Object> open =
                new HashSet<>((Collection<?>) field(Class.forName("io.stave.engine.io.ProcessLock"), "HELD", null));
        for (Object client : (Collection<?>) field(Scheduler.class, "clients", Scheduler.SHARED)) {
            // Read-only stores have this worker too.
            if (client instanceof Worker && field(Worker.class, "name", client).equals("stave-reclaim")) {
                open.add(client);
            }
        }
        REPORTED.retainAll(open);
        assertEquals(
                List.of(),
                open.stream().filter(REPORTED::add).toList(),
                "the test has left a store open. Close it, or in @AfterAll if tests share it. Its lock and worker");
    }

    private static Object field(Class<?> type, String name, @Nullable Object instance) throws Exception {
        return ReflectionSupport.tryToReadFieldValue(type.getDeclaredField(name), instance)
                .get();
    }
}
