package io.stave.kafka;

import java.lang.reflect.Field;
import java.lang.reflect.InaccessibleObjectException;
import java.lang.reflect.Method;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.internals.AbstractProcessorContext;
import org.apache.kafka.streams.processor.internals.GlobalProcessorContextImpl;
import org.apache.kafka.streams.processor.internals.GlobalStateManagerImpl;
import org.apache.kafka.streams.processor.internals.ProcessorContextUtils;
import org.apache.kafka.streams.processor.internals.ProcessorStateManager;
import org.apache.kafka.streams.processor.internals.ProcessorStateManager.StateStoreMetadata;
import org.apache.kafka.streams.processor.internals.StateManager;
import org.apache.kafka.streams.processor.internals.Task.TaskType;
import org.jspecify.annotations.Nullable;

/**
 * A store's view of the task that owns it. Kafka tells a store neither when its restore has ended nor, up to 4.2, its
 * offsets, so this class uses reflection. The mock contexts of unit tests have no real task.
 */
final class KafkaTask {
    private final @Nullable AbstractProcessorContext<?, ?> context;
    private final @Nullable TopicPartition changelog;
    private final boolean exactlyOnce;
    private final String store;

    KafkaTask(String store, StateStoreContext storeContext) {
        this.store = store;
        context = storeContext instanceof AbstractProcessorContext<?, ?> internal ? internal : null;
        String topic = context == null ? null : context.changelogFor(store);
        changelog = topic == null
                ? null
                : new TopicPartition(topic, storeContext.taskId().partition());
        Object guarantee = storeContext.appConfigs().get(StreamsConfig.PROCESSING_GUARANTEE_CONFIG);
        // Kafka 3.9 has three variants.
        exactlyOnce = String.valueOf(guarantee).trim().startsWith("exactly_once") && !global();
    }

    /** Whether the store may hold writes of a transaction that is aborted. A global store reads only committed ones. */
    boolean exactlyOnce() {
        return exactlyOnce;
    }

    /**
     * Whether a store that was not closed cleanly must start empty. Up to 4.2, Kafka detects a crash by a missing
     * changelog offset, so a store without a changelog survives. From 4.3 on, RocksDB's stores detect it themselves.
     */
    boolean discardsAfterCrash() {
        return exactlyOnce && (changelog != null || KafkaRelease.STORES_KEEP_OFFSETS);
    }

    /** The store's changelog, or null. A global store reads all partitions of this topic. */
    @Nullable
    TopicPartition changelog() {
        return changelog;
    }

    /** The changelog's topic. Empty if there is none, or if the name is only the placeholder of a mock context. */
    String topic() {
        try {
            return changelog != null && isReal(manager()) ? changelog.topic() : "";
        } catch (ReflectiveOperationException | InaccessibleObjectException e) {
            throw KafkaRelease.incompatible(e);
        }
    }

    /**
     * Whether a topic is the changelog that Kafka creates for this store, as opposed to a source that serves as one.
     */
    boolean isOwnChangelog(String topic) {
        return context != null
                && topic.equals(ProcessorContextUtils.changelogFor((StateStoreContext) context, store, true));
    }

    /** Kafka commits a store without its offset when it gives up on it, even if the last writes were aborted. */
    boolean reportsCorruption(Map<TopicPartition, Long> committed) {
        return committed.isEmpty() && changelog != null && !global() && !topic().isEmpty();
    }

    boolean global() {
        return context instanceof GlobalProcessorContextImpl; // taskType() fails without a state manager
    }

    /** Whether the restore has ended or, in a standby task, reached the end of the changelog. */
    boolean restored() {
        if (context == null || changelog == null) {
            return false;
        }
        try {
            if (context.taskType() != TaskType.STANDBY) {
                return field(AbstractProcessorContext.class, "initialized").getBoolean(context);
            }
            if (!(manager() instanceof ProcessorStateManager manager)) {
                return false;
            }
            Object store = method(ProcessorStateManager.class, "storeMetadata", TopicPartition.class)
                    .invoke(manager, changelog);
            return method(StateStoreMetadata.class, "offset").invoke(store) instanceof Long offset
                    && method(StateStoreMetadata.class, "endOffset").invoke(store) instanceof Long end
                    && offset >= end;
        } catch (ReflectiveOperationException | InaccessibleObjectException e) {
            throw KafkaRelease.incompatible(e);
        }
    }

    /** Puts an {@link OffsetFile} in the place of Kafka's, once per task. Returns null if the task has no such file. */
    @Nullable
    OffsetFile offsetFile() {
        if (KafkaRelease.STORES_KEEP_OFFSETS) {
            return null;
        }
        try {
            StateManager manager = manager();
            if (manager == null || !isReal(manager)) {
                return null;
            }
            Field field = field(manager.getClass(), "checkpointFile");
            if (field.get(manager) instanceof OffsetFile installed) {
                return installed;
            }
            OffsetFile file = new OffsetFile(manager);
            field.set(manager, file);
            return file;
        } catch (ReflectiveOperationException | InaccessibleObjectException e) {
            throw KafkaRelease.incompatible(e);
        }
    }

    private static boolean isReal(@Nullable StateManager manager) {
        return manager instanceof ProcessorStateManager || manager instanceof GlobalStateManagerImpl;
    }

    private @Nullable StateManager manager() throws ReflectiveOperationException {
        return context == null
                ? null
                : (StateManager)
                        method(AbstractProcessorContext.class, "stateManager").invoke(context);
    }

    private static Field field(Class<?> type, String name) throws NoSuchFieldException {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }

    private static Method method(Class<?> type, String name, Class<?>... parameters) throws NoSuchMethodException {
        Method method = type.getDeclaredMethod(name, parameters);
        method.setAccessible(true);
        return method;
    }
}
