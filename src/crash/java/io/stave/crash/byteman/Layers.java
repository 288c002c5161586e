package io.stave.crash.byteman;

import java.lang.reflect.Proxy;
import java.util.function.Consumer;

/** Stands in for the helpers and proxies between an application's logic and its store. */
public final class Layers {

    /** Not public, so that its proxy is generated in the application's package, as a mock is. */
    interface Repository extends Consumer<Runnable> {}

    private Layers() {}

    /** Runs an action below five helpers, of which the last also calls itself {@code recursions} times. */
    public static void call(int recursions, Runnable action) {
        service(recursions, action);
    }

    private static void service(int recursions, Runnable action) {
        repository(recursions, action);
    }

    private static void repository(int recursions, Runnable action) {
        dao(recursions, action);
    }

    private static void dao(int recursions, Runnable action) {
        storage(recursions, action);
    }

    private static void storage(int recursions, Runnable action) {
        if (recursions > 0) {
            storage(recursions - 1, action);
        } else {
            action.run();
        }
    }

    /** Returns a proxy that runs what it is passed. The name of its class differs from one JVM to the next. */
    public static Consumer<Runnable> proxy() {
        // Proxy classes are numbered consecutively.
        for (long i = ProcessHandle.current().pid() % 23; i > 0; i--) {
            Object unused = Proxy.newProxyInstance(
                    new ClassLoader() {}, new Class<?>[] {Runnable.class}, (proxy, method, arguments) -> "");
        }
        return (Repository) Proxy.newProxyInstance(
                Layers.class.getClassLoader(), new Class<?>[] {Repository.class}, (proxy, method, arguments) -> {
                    ((Runnable) arguments[0]).run();
                    return "";
                });
    }
}
