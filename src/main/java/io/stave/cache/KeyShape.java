package io.stave.cache;

import io.stave.cache.Serialization.Graph;
import java.io.ObjectStreamClass;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Detects whether the classes of a serialized cache key have changed since it was stored, as after an application
 * upgrade. Such a key may still deserialize, but no longer to the object that was stored.
 */
final class KeyShape {
    private final Set<Class<?>> described = new HashSet<>();
    private boolean fieldsChanged;

    /** Records a descriptor from the stream, and the class that it resolved to. */
    void add(ObjectStreamClass stored, Class<?> type) {
        described.add(type);
        fieldsChanged |= !fields(stored).equals(fields(ObjectStreamClass.lookupAny(type)));
    }

    /** Whether the deserialized key has the fields and superclasses that it was stored with. */
    boolean matches(Object key) {
        try {
            // A descriptor does not expose its superclass, so a changed hierarchy shows only in a new stream.
            return !fieldsChanged
                    && applicationClasses(described).equals(applicationClasses(new Graph(key, true).classes()));
        } catch (RuntimeException e) {
            return false; // no longer a valid key
        }
    }

    private static Set<String> fields(ObjectStreamClass descriptor) {
        return Arrays.stream(descriptor.getFields())
                .map(field -> field.getName() + " " + field.getTypeCode() + field.getTypeString())
                .collect(Collectors.toSet());
    }

    private static Set<Class<?>> applicationClasses(Set<Class<?>> classes) {
        return classes.stream()
                .filter(type -> type.getClassLoader() != null && !Proxy.isProxyClass(type))
                .collect(Collectors.toSet());
    }
}
