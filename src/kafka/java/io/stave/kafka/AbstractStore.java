package io.stave.kafka;

import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.Query;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lifecycle of a state store. Kafka initializes a closed store again when it revives a task.
 *
 * <p>A <i>view</i> is another instance, which reads the data of its owner at a given isolation level.
 */
abstract class AbstractStore implements StateStore {
    private static final Logger LOG = LoggerFactory.getLogger(AbstractStore.class);

    final Layout layout;
    final IsolationLevel isolation;
    final AbstractStore owner;
    private final String name;
    private volatile @Nullable Storage storage;
    private Runnable removeMetrics = () -> {};

    AbstractStore(String name, Layout layout) {
        this.name = name;
        this.layout = layout;
        this.isolation = IsolationLevel.READ_UNCOMMITTED;
        this.owner = this;
    }

    /** Creates a view. */
    AbstractStore(AbstractStore store, IsolationLevel isolation) {
        this.name = store.name;
        this.layout = store.layout;
        this.isolation = Objects.requireNonNull(isolation, "isolation");
        this.owner = store.owner;
    }

    @Override
    public void init(StateStoreContext context, StateStore root) {
        // Kafka closes only registered stores.
        try {
            Storage opened = Storage.open(name, layout, context, mayEmitOnClose(root));
            storage = opened;
            removeMetrics = StoreMetrics.register(name, opened, context);
            context.register(root, KafkaInternals.restoreCallback(opened::restore));
        } catch (RuntimeException e) {
            close();
            throw e;
        } catch (NoSuchMethodError | NoSuchFieldError | NoClassDefFoundError e) {
            close();
            throw KafkaRelease.linkFailure(e);
        }
    }

    /** Whether the store, within these wrappers, may have {@link PendingSessions}. */
    boolean mayEmitOnClose(StateStore root) {
        return false;
    }

    /** Abstract in Kafka 3.9, whose own contexts all implement both interfaces. */
    @SuppressWarnings({"deprecation", "removal"})
    public final void init(org.apache.kafka.streams.processor.ProcessorContext context, StateStore root) {
        if (!(context instanceof StateStoreContext storeContext)) {
            throw new UnsupportedOperationException("Initialize state store " + name + " with a StateStoreContext");
        }
        init(storeContext, root);
    }

    final Storage storage() {
        Storage current = owner.storage;
        if (current == null || !current.isOpen()) {
            throw new InvalidStateStoreException("State store " + name + " is not open");
        }
        return current;
    }

    /** Whether a range of keys is empty because its bounds are in the wrong order. */
    final boolean reversed(@Nullable Bytes from, @Nullable Bytes to) {
        boolean reversed = from != null && to != null && from.compareTo(to) > 0;
        if (reversed) {
            LOG.warn("A range of store {} is empty because its serialized bounds are in the wrong order", name);
        }
        return reversed;
    }

    @Override
    public final String name() {
        return name;
    }

    @Override
    public final boolean persistent() {
        return true;
    }

    @Override
    public final boolean isOpen() {
        Storage current = owner.storage;
        return current != null && current.isOpen();
    }

    @Override
    @SuppressWarnings("deprecation") // Kafka 4 keeps the offsets in a file unless this is overridden
    public final boolean managesOffsets() {
        return true;
    }

    @Override
    public final @Nullable Long committedOffset(TopicPartition changelog) {
        return storage().committedOffset(changelog);
    }

    @Override
    public final void commit(Map<TopicPartition, Long> changelogOffsets) {
        if (isOpen()) {
            storage().commit(changelogOffsets);
        }
    }

    @Override
    public final long approximateNumUncommittedBytes() {
        Storage current = storage;
        return current == null ? 0 : current.bufferedBytes();
    }

    /** Up to Kafka 4.2, this precedes each write of the {@link OffsetFile}, which commits the store. */
    @Override
    @SuppressWarnings("deprecation")
    public final void flush() {
        if (isOpen()) {
            storage().sync();
        }
    }

    @Override
    public final Position getPosition() {
        Storage current = owner.storage;
        return current == null ? Position.emptyPosition() : current.position(isolation);
    }

    @Override
    public <R> QueryResult<R> query(Query<R> query, PositionBound bound, QueryConfig config) {
        return storage().query(query, bound, config, this);
    }

    @Override
    public final void close() {
        removeMetrics.run();
        removeMetrics = () -> {};
        Storage current = storage;
        if (current != null) {
            current.close();
        }
    }
}
