package io.stave.simulation;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Measures the heap that some objects keep reachable. It stops at weak references, and at the simulation's own objects.
 */
final class Footprint {

    /** The number of instances and of collection elements, by the field that refers to them. */
    final Map<String, Long> objects = new TreeMap<>();

    /** The total length of the byte arrays and heap buffers. */
    long bytes;

    private final Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    private final Deque<Map.Entry<String, Object>> pending = new ArrayDeque<>();

    Footprint(Object... roots) {
        Stream.of(roots).forEach(root -> add("", root));
        while (!pending.isEmpty()) {
            Map.Entry<String, Object> next = pending.pop();
            objects.merge(next.getKey(), 1L, Long::sum);
            visit(next.getKey(), next.getValue());
        }
    }

    private void add(String field, @Nullable Object object) {
        if (object != null && !isOutside(object.getClass().getName()) && seen.add(object)) {
            pending.push(Map.entry(field, object));
        }
    }

    /** The synchronized collections of the engine are weak. */
    private static boolean isOutside(String type) {
        return type.startsWith("io.stave.simulation.") || type.startsWith("java.util.Collections$Synchronized");
    }

    private void visit(String field, Object object) {
        if (object instanceof byte[] array) {
            bytes += array.length;
        } else if (object instanceof ByteBuffer buffer) {
            add(field, buffer.hasArray() ? buffer.array() : null);
        } else if (object instanceof Object[] array) {
            Arrays.stream(array).forEach(element -> add(field, element));
        } else if (!object.getClass().getModule().isNamed()) {
            visitFields(object);
        } else if (object instanceof Collection<?> elements) {
            objects.merge(field, (long) elements.size(), Long::sum);
            elements.forEach(element -> add(field, element));
        } else if (object instanceof Map<?, ?> map) {
            visit(field, map.keySet());
            visit(field, map.values());
        } else if (object instanceof AtomicReference<?> reference) {
            add(field, reference.get());
        }
    }

    private void visitFields(Object object) {
        for (Class<?> type = object.getClass(); !type.getName().startsWith("java."); type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (!Modifier.isStatic(field.getModifiers()) && !field.getType().isPrimitive()) {
                    field.setAccessible(true);
                    try {
                        add(type.getSimpleName() + "." + field.getName(), field.get(object));
                    } catch (IllegalAccessException e) {
                        throw new AssertionError(e);
                    }
                }
            }
        }
    }
}
