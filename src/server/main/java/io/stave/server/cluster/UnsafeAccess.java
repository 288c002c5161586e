package io.stave.server.cluster;

import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;

/** Checks up front for what JRaft needs, which would otherwise fail in a class initializer. */
final class UnsafeAccess {

    private UnsafeAccess() {}

    /** Throws if the JVM denies the memory access of {@code sun.misc.Unsafe}, by an option or by default. */
    static void require() {
        try {
            Class<?> type = Class.forName("sun.misc.Unsafe");
            Field instance = type.getDeclaredField("theUnsafe");
            instance.setAccessible(true);
            Object unused = type.getMethod("arrayBaseOffset", Class.class).invoke(instance.get(null), byte[].class);
        } catch (InvocationTargetException e) {
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "a cluster needs sun.misc.Unsafe, which this JVM denies; start Java with "
                            + "--sun-misc-unsafe-memory-access=allow, for example in JDK_JAVA_OPTIONS",
                    e);
        } catch (ReflectiveOperationException e) {
            throw new ServiceException(
                    Reason.UNAVAILABLE,
                    "a cluster needs sun.misc.Unsafe, which this JVM lacks; use a JDK with the module jdk.unsupported",
                    e);
        }
    }
}
