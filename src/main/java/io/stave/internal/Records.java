package io.stave.internal;

import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reflection on public records. */
public final class Records {

    private Records() {}

    public static @Nullable Object get(Method accessor, Object record) {
        try {
            return accessor.invoke(record);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("cannot call " + accessor, e);
        }
    }

    /** Creates a record, whose components {@code values} returns for their accessors. */
    public static <R> R create(Class<R> type, Function<Method, @Nullable Object> values) {
        List<RecordComponent> components = List.of(type.getRecordComponents());
        try {
            return type.getConstructor(
                            components.stream().map(RecordComponent::getType).toArray(Class<?>[]::new))
                    .newInstance(components.stream()
                            .map(RecordComponent::getAccessor)
                            .map(values)
                            .toArray());
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("cannot create a " + type.getName(), e);
        }
    }
}
