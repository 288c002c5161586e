package io.stave;

import static java.util.Map.entry;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.cache.CacheOptions;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import javax.cache.configuration.CacheEntryListenerConfiguration;
import javax.cache.configuration.Configuration;
import javax.cache.configuration.MutableCacheEntryListenerConfiguration;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.configuration.OptionalFeature;
import javax.cache.event.CacheEntryCreatedListener;
import org.jspecify.annotations.Nullable;

/**
 * Calls every public method of a type from several virtual threads at once. It finds them by reflection and chooses
 * arguments by type, so that new methods are covered too.
 */
final class ApiDriver {

    static final String THREAD = "virtual-caller";

    /** Serves as key and value, and has the length of a counter. */
    static final byte[] KEY = new byte[Long.BYTES];

    private static final int THREADS = 3;
    private static final long TIMEOUT_SECONDS = 30;

    /** The methods that reject the generic arguments, or are unsupported. */
    private static final Set<String> MAY_THROW = Set.of(
            "BlobReader.truncate",
            "BlobReader.write",
            "Cache.getConfiguration",
            "CacheManager.createCache",
            "CacheManager.getCache",
            "Cache.registerCacheEntryListener",
            "Cursor.remove",
            "Cursor.skipDamage",
            "KeySpace.queue",
            "Stave.resumeUpload",
            "TypedRange.between",
            "TypedStave.deletePrefix",
            "TypedStave.dropPrefix",
            "TypedStave.increment",
            "TypedStave.prefix");

    private final Path home;
    private final Codec<String> codec;
    private final AtomicInteger paths = new AtomicInteger();
    private final ThreadFactory threads = virtualThreads();

    /** The argument of {@code resume}. */
    String token = "";

    /** The argument of {@code in}. */
    @Nullable
    ReadView view;

    ApiDriver(Path home, Codec<String> codec) {
        this.home = home;
        this.codec = codec;
    }

    /** Uses reflection, because the tests are compiled for Java 17. */
    private static ThreadFactory virtualThreads() {
        try {
            Class<?> type = Class.forName("java.lang.Thread$Builder");
            Object builder = Thread.class.getMethod("ofVirtual").invoke(null);
            type.getMethod("name", String.class).invoke(builder, THREAD);
            return (ThreadFactory) type.getMethod("factory").invoke(builder);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Blocks a virtual caller for an instant, and returns the argument. */
    static <T extends @Nullable Object> T park(T result) {
        if (Thread.currentThread().getName().equals(THREAD)) {
            LockSupport.parkNanos(1000);
        }
        return result;
    }

    /** Returns an implementation whose methods park. */
    static <T> T callback(Class<T> type) {
        // Only an update must return the type that it was given.
        boolean update = type == UnaryOperator.class;
        return type.cast(Proxy.newProxyInstance(
                ApiDriver.class.getClassLoader(),
                new Class<?>[] {type},
                (proxy, method, arguments) -> park(update ? arguments[0] : "text")));
    }

    Path newPath() {
        return home.resolve("directory-" + paths.incrementAndGet());
    }

    <T> T once(Callable<T> call) throws Exception {
        return run(1, call);
    }

    void concurrently(Callable<?> call) throws Exception {
        run(THREADS, call);
    }

    private <T> T run(int count, Callable<T> call) throws Exception {
        List<FutureTask<T>> tasks = new ArrayList<>();
        List<Thread> started = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            tasks.add(new FutureTask<>(call));
            started.add(threads.newThread(tasks.get(i)));
            started.get(i).start();
        }
        try {
            for (FutureTask<T> task : tasks) {
                task.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            }
        } catch (TimeoutException e) {
            started.forEach(thread -> System.out.println("hangs at " + Arrays.toString(thread.getStackTrace())));
            throw e;
        }
        return tasks.get(0).get();
    }

    /** Calls each method except {@code close} on one object. */
    <T> void shared(Class<T> type, T target) throws Exception {
        for (Method method : methods(type)) {
            if (!method.getName().equals("close")) {
                concurrently(() -> invoke(type, method, target));
            }
        }
    }

    /** Calls each method on objects of its own, and closes them. */
    <T> void fresh(Class<T> type, Callable<? extends @Nullable T> targets) throws Exception {
        for (Method method : methods(type)) {
            concurrently(() -> {
                T target = targets.call();
                invoke(type, method, target);
                return close(target);
            });
        }
    }

    private static List<Method> methods(Class<?> type) {
        return Arrays.stream(type.getMethods())
                .filter(method -> !Modifier.isStatic(method.getModifiers()) && !method.isBridge())
                .filter(method -> method.getDeclaringClass() != Object.class)
                .sorted(Comparator.comparing(Method::getName).thenComparing(Method::toString))
                .toList();
    }

    private boolean invoke(Class<?> type, Method method, @Nullable Object target) throws Exception {
        Object[] arguments = Arrays.stream(method.getParameterTypes())
                .map(parameter -> argument(method, parameter, target))
                .toArray();
        try {
            Object result = method.invoke(target, arguments);
            boolean owned =
                    result == target || method.getName().matches("getCach(e|eManager|ingProvider)|getNativeCache");
            return owned || consume(result);
        } catch (InvocationTargetException e) {
            String name = type.getSimpleName() + "." + method.getName();
            if (!MAY_THROW.contains(name)) {
                System.out.println(name + " threw " + e.getCause());
            }
            return false;
        }
    }

    private @Nullable Object argument(Method method, Class<?> type, @Nullable Object target) {
        Map<Class<?>, Supplier<?>> values = Map.ofEntries(
                entry(byte[].class, () -> KEY),
                entry(ByteBuffer.class, () -> ByteBuffer.allocate(KEY.length)),
                entry(long.class, () -> method.getName().equals("expect") ? 1L << 20 : 0L),
                entry(int.class, () -> 0),
                entry(boolean.class, () -> true),
                entry(Object.class, () -> "text"),
                entry(Object[].class, () -> new Object[0]),
                entry(String.class, () -> method.getName().equals("resume") ? token : "text"),
                entry(Class.class, () -> method.getName().equals("unwrap") ? Object.class : String.class),
                entry(List.class, () -> List.of(target instanceof TypedReader ? "text" : KEY)),
                entry(Collection.class, List::of),
                entry(Set.class, () -> Set.of("text")),
                entry(Map.class, () -> Map.of("text", "text")),
                entry(Duration.class, () -> Duration.ofMillis(1)),
                entry(Instant.class, () -> Instant.MAX),
                entry(Path.class, this::newPath),
                entry(URI.class, () -> newPath().toUri()),
                entry(ClassLoader.class, ApiDriver.class::getClassLoader),
                entry(Properties.class, Properties::new),
                entry(InputStream.class, () -> new ByteArrayInputStream(KEY)),
                entry(WritableByteChannel.class, () -> Channels.newChannel(OutputStream.nullOutputStream())),
                entry(Supplier.class, () -> (Supplier<?>) () -> park(CompletableFuture.completedFuture("text"))),
                entry(WriteOptions.class, WriteOptions::defaults),
                entry(Isolation.class, () -> Isolation.SERIALIZABLE),
                entry(CheckpointOptions.class, CheckpointOptions::defaults),
                entry(Batch.class, () -> new Batch().put(KEY, KEY)),
                entry(Codec.class, () -> codec),
                entry(ReadView.class, () -> view),
                entry(Snapshot.Position.class, () -> Snapshot.Position.START),
                entry(CacheOptions.class, CacheOptions::defaults),
                entry(MeterRegistry.class, SimpleMeterRegistry::new),
                entry(Configuration.class, MutableConfiguration::new),
                entry(OptionalFeature.class, () -> OptionalFeature.STORE_BY_REFERENCE),
                entry(CacheEntryListenerConfiguration.class, ApiDriver::listener));
        return values.getOrDefault(type, () -> callback(type)).get();
    }

    @SuppressWarnings("unchecked")
    private static CacheEntryListenerConfiguration<?, ?> listener() {
        return new MutableCacheEntryListenerConfiguration<>(
                () -> (CacheEntryCreatedListener<Object, Object>) events -> park(events), null, false, true);
    }

    /** Waits for a result, reads it to its end, and closes it. */
    static boolean consume(@Nullable Object result) throws Exception {
        if (result instanceof Future<?> future) {
            future.get();
        } else if (result instanceof Iterator<?> iterator) {
            iterator.forEachRemaining(element -> {});
        } else if (result instanceof Collection<?> collection) {
            collection.forEach(element -> {});
        } else if (result instanceof Range range) {
            consume(range.entries());
        } else if (result instanceof TypedRange<?, ?> range) {
            consume(range.entries());
        }
        return close(result);
    }

    private static boolean close(@Nullable Object result) throws Exception {
        if (result instanceof AutoCloseable closeable) {
            closeable.close();
        }
        return true;
    }
}
