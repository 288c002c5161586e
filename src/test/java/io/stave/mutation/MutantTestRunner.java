package io.stave.mutation;

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.ArrayList;
import java.util.List;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs the test classes named by its arguments in a separate process. The exit code says whether any test failed. */
public final class MutantTestRunner {

    /** A test failed; the first failure was printed. */
    static final int EXIT_KILLED = 3;

    /** All tests passed. */
    static final int EXIT_SURVIVED = 4;

    /** No test ran or something else went wrong, so the run is inconclusive. */
    static final int EXIT_ERROR = 5;

    /** Precedes the name of the failed test in the output. */
    static final String KILLED_BY = "DETECTED BY ";

    private MutantTestRunner() {}

    /** Exits at the first failure, since a mutant may make later tests hang. */
    private static final class Listener implements TestExecutionListener {
        private int passed;

        @Override
        public void executionFinished(TestIdentifier test, TestExecutionResult result) {
            if (result.getStatus() == TestExecutionResult.Status.FAILED) {
                System.out.println(KILLED_BY + where(test) + ": " + test.getDisplayName());
                result.getThrowable().ifPresent(Throwable::printStackTrace);
                System.out.flush();
                Runtime.getRuntime().halt(EXIT_KILLED);
            }
            passed += test.isTest() ? 1 : 0;
        }
    }

    private static String where(TestIdentifier test) {
        TestSource source = test.getSource().orElse(null);
        if (source instanceof MethodSource method) {
            String name = method.getClassName();
            return name.substring(name.lastIndexOf('.') + 1) + "." + method.getMethodName();
        }
        return String.valueOf(source);
    }

    /** Runs the test classes given as arguments. */
    public static void main(String[] arguments) throws ClassNotFoundException {
        List<Class<?>> classes = new ArrayList<>();
        for (String name : arguments) {
            classes.add(Class.forName(name));
        }
        Listener listener = new Listener();
        Launcher launcher = LauncherFactory.create();
        for (Class<?> tests : classes) {
            LauncherDiscoveryRequest request = LauncherDiscoveryRequestBuilder.request()
                    .selectors(selectClass(tests))
                    .build();
            launcher.execute(request, listener);
        }
        System.out.println(listener.passed + " tests passed");
        System.out.flush();
        Runtime.getRuntime().halt(listener.passed > 0 ? EXIT_SURVIVED : EXIT_ERROR);
    }
}
