package io.stave.kafka;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.metrics.Gauge;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Window;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.kstream.internals.TimeWindow;
import org.apache.kafka.streams.processor.StateRestoreCallback;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.internals.ChangelogRecordDeserializationHelper;
import org.apache.kafka.streams.processor.internals.RecordBatchingStateRestoreCallback;
import org.apache.kafka.streams.processor.internals.StreamTask;
import org.apache.kafka.streams.processor.internals.metrics.StreamsMetricsImpl;
import org.apache.kafka.streams.processor.internals.metrics.TaskMetrics;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.Query;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.state.internals.ManagedKeyValueIterator;
import org.apache.kafka.streams.state.internals.StoreQueryUtils;
import org.apache.kafka.streams.state.internals.WithRetentionPeriod;
import org.apache.kafka.streams.state.internals.WrappedStateStore;

/**
 * The uses of Kafka's classes outside its public API. Check these, {@link KafkaTask}, {@link OffsetFile} and the users
 * of {@link PrivateFields} first when moving to another Kafka release.
 */
final class KafkaInternals {

    /** Lets Kafka skip the expired part of a changelog when it restores the store. */
    interface HasRetention extends WithRetentionPeriod {}

    /** Kafka casts the result of a range query to this type when it adds timestamps to a plain store. */
    interface ManagedIterator<K> extends ManagedKeyValueIterator<K, byte[]> {}

    private KafkaInternals() {}

    static Window timeWindow(long start, long end) {
        return new TimeWindow(start, end);
    }

    static Window sessionWindow(long start, long end) {
        return new SessionWindow(start, end);
    }

    /** Unlike the public callbacks, this one receives the headers, which hold the position. */
    static StateRestoreCallback restoreCallback(Consumer<Collection<ConsumerRecord<byte[], byte[]>>> restore) {
        RecordBatchingStateRestoreCallback callback = restore::accept;
        return callback;
    }

    static void restorePosition(
            Collection<ConsumerRecord<byte[], byte[]>> records, Position position, StateStoreContext context) {
        boolean enabled = StreamsConfig.InternalConfig.getBoolean(
                context.appConfigs(), StreamsConfig.InternalConfig.IQ_CONSISTENCY_OFFSET_VECTOR_ENABLED, false);
        records.forEach(
                record -> ChangelogRecordDeserializationHelper.applyChecksAndUpdatePosition(record, enabled, position));
    }

    static <R> QueryResult<R> query(
            Query<R> query,
            PositionBound bound,
            QueryConfig config,
            StateStore store,
            Position position,
            StateStoreContext context) {
        return StoreQueryUtils.handleBasicQueries(query, bound, config, store, position, context);
    }

    /** Returns the action that counts a record in the task's metric {@code dropped-records}. */
    static Runnable droppedRecords(StateStoreContext context) {
        Sensor sensor = TaskMetrics.droppedRecordsSensor(
                Thread.currentThread().getName(), context.taskId().toString(), (StreamsMetricsImpl) context.metrics());
        return sensor::record;
    }

    /** Adds a metric of a store, and returns the action that removes it. */
    static Runnable addGauge(
            StateStoreContext context, String store, String name, String description, Gauge<Long> gauge) {
        StreamsMetricsImpl metrics = (StreamsMetricsImpl) context.metrics();
        Map<String, String> tags =
                metrics.storeLevelTagMap(context.taskId().toString(), Suppliers.METRICS_SCOPE, store);
        MetricName metric = new MetricName(name, StreamsMetricsImpl.STATE_STORE_LEVEL_GROUP, description, tags);
        metrics.metricsRegistry().addMetricIfAbsent(metric, null, gauge);
        return () -> metrics.metricsRegistry().removeMetric(metric);
    }

    static boolean hasCache(StateStore store) {
        // All wrappers implement CachedStateStore, and the class of the cache is not public.
        return store instanceof WrappedStateStore<?, ?, ?> wrapper
                && (store.getClass().getSimpleName().equals("CachingSessionStore") || hasCache(wrapper.wrapped()));
    }

    /** Whether the caller of this method, beyond all wrappers, is the DSL. */
    static boolean isCalledByDsl(String method) {
        return StackWalker.getInstance()
                .walk(frames -> frames.skip(1)
                        .dropWhile(frame -> frame.getMethodName().equals(method))
                        .limit(1)
                        .anyMatch(frame -> frame.getClassName().startsWith(SessionWindow.class.getPackageName())));
    }

    /** Whether the caller is a task that closes with all of its input committed. Kafka does not tell its stores. */
    static boolean isClosingCleanly() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("closeClean")
                        && frame.getClassName().equals(StreamTask.class.getName())));
    }

    /** Fsyncs a directory on the platforms that can. */
    static void syncDirectory(Path directory) throws IOException {
        Utils.flushDir(directory);
    }
}
