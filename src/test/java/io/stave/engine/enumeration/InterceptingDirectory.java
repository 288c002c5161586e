package io.stave.engine.enumeration;

import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;

/** A directory wrapper that observes each modification before it reaches the disk. */
final class InterceptingDirectory {

    /** A hook that runs before each modification of the disk and can suppress it. */
    interface Change {

        /**
         * Called for each modification.
         *
         * @param what the name of the {@link StoreDirectory} or {@link WritableFile} method
         * @param file the name of the file, or the first of two; empty for the directory
         * @return whether to perform the modification
         */
        boolean passes(String what, String file);
    }

    private InterceptingDirectory() {}

    /** Wraps the disk with the hook. */
    static StoreDirectory before(StoreDirectory disk, Change change) {
        return proxy(StoreDirectory.class, (proxy, method, arguments) -> {
            String file = arguments != null && arguments.length > 0 && arguments[0] instanceof String name ? name : "";
            boolean changes = switch (method.getName()) {
                case "create", "truncate", "rename", "delete", "forceNames" -> true;
                default -> false;
            };
            if (changes && !change.passes(method.getName(), file)) {
                return null;
            }
            Object result = method.invoke(disk, arguments);
            return result instanceof WritableFile written ? file(written, change) : result;
        });
    }

    private static WritableFile file(WritableFile file, Change change) {
        return proxy(WritableFile.class, (proxy, method, arguments) -> {
            boolean changes = switch (method.getName()) {
                case "write", "extend", "force" -> true;
                default -> false;
            };
            if (changes && !change.passes(method.getName(), file.name())) {
                return null;
            }
            return method.invoke(file, arguments);
        });
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        Object proxy =
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (self, method, arguments) -> {
                    try {
                        return handler.invoke(self, method, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
        return type.cast(proxy);
    }
}
