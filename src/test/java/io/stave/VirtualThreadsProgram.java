package io.stave;

import static io.stave.ApiDriver.KEY;
import static io.stave.ApiDriver.callback;
import static io.stave.ApiDriver.park;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.stave.cache.CacheOptions;
import io.stave.cache.JCacheProvider;
import io.stave.cache.SpringCacheManager;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.metrics.StaveMetrics;
import io.stave.spring.StaveCacheMetrics;
import io.stave.spring.StaveHealthIndicator;
import java.io.IOException;
import java.io.Serializable;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.cache.Cache;
import javax.cache.CacheManager;
import javax.cache.configuration.MutableConfiguration;
import javax.cache.integration.CacheWriter;
import javax.cache.spi.CachingProvider;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordedFrame;
import jdk.jfr.consumer.RecordedStackTrace;
import jdk.jfr.consumer.RecordingFile;
import org.jspecify.annotations.Nullable;

/**
 * The child JVM of {@link VirtualThreadsTest}. It prints every problem, and nothing else.
 *
 * <p>Every callback, and every file operation of the main store, parks. If the thread holds a monitor there, the flight
 * recorder reports it as pinned, even when nothing else would have blocked.
 */
final class VirtualThreadsProgram {

    private static final int BLOB_THRESHOLD = 1024;

    /** The methods through which the JVM loads a class, links a call site, and registers an event class. */
    private static final List<String> CLASS_LOADING = List.of(
            "java.lang.ClassLoader.loadClass",
            "java.lang.invoke.MethodHandleNatives.",
            "jdk.jfr.internal.MetadataRepository.register");

    private static final Codec<String> CODEC = Codec.of(
            text -> park(text.getBytes(StandardCharsets.UTF_8)),
            bytes -> park(new String(bytes, StandardCharsets.UTF_8)));

    private final Path home;
    private final ApiDriver driver;
    private final Options options = Options.defaults()
            .segmentLength(16 << 10)
            .blobThreshold(BLOB_THRESHOLD)
            .blobChunkLength(512)
            .compression(Compression.ZSTD, () -> park(true))
            .keepChanges(Duration.ofDays(1))
            .clock(() -> park(Instant.now()))
            .listener(callback(StoreListener.class))
            .recoveryProgress(callback(RecoveryProgress.class));

    private VirtualThreadsProgram(Path home) {
        this.home = home;
        this.driver = new ApiDriver(home, CODEC);
    }

    public static void main(String[] arguments) throws IOException {
        Path home = Path.of(arguments[0]);
        Path events = home.resolve("events.jfr");
        try (Recording recording = new Recording()) {
            recording.enable("jdk.VirtualThreadPinned").withoutThreshold().withStackTrace();
            recording.enable("jdk.JavaMonitorWait").withoutThreshold().withStackTrace();
            recording.start();
            try {
                new VirtualThreadsProgram(home).run();
            } catch (Throwable e) {
                e.printStackTrace(System.out);
            }
            recording.stop();
            recording.dump(events);
        }
        report(RecordingFile.readAllEvents(events));
        Runtime.getRuntime().halt(0);
    }

    /** Pins on every Java version, which shows that the recording works. */
    private static final class Canary {
        static {
            for (int i = 0; i < 2; i++) { // the first may only consume a permit
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
        }
    }

    private static void report(List<RecordedEvent> events) {
        Set<String> stacks = new TreeSet<>();
        for (RecordedEvent event : events) {
            boolean blocked = event.getEventType().getName().startsWith("jdk."); // the store has events of its own
            if (blocked
                    && event.getThread() != null
                    && ApiDriver.THREAD.equals(event.getThread().getJavaName())) {
                RecordedStackTrace trace = event.getStackTrace();
                List<String> frames = (trace == null ? List.<RecordedFrame>of() : trace.getFrames())
                        .stream()
                                .map(frame -> frame.getMethod().getType().getName() + "."
                                        + frame.getMethod().getName())
                                .toList();
                if (!isClassLoading(frames)) {
                    stacks.add(event.getEventType().getName() + " at "
                            + frames.stream()
                                    .filter(frame -> frame.startsWith("io.stave."))
                                    .limit(12)
                                    .toList());
                }
            }
        }
        if (!stacks.removeIf(stack -> stack.contains(Canary.class.getName()))) {
            System.out.println("the recording has missed a pinned thread");
        }
        stacks.forEach(System.out::println);
    }

    /**
     * Whether the thread waited for one of the JDK's own locks while the JVM loaded, linked or initialized a class.
     * That pins any code briefly, whenever another thread happens to hold the lock.
     */
    private static boolean isClassLoading(List<String> frames) {
        if (frames.isEmpty()) {
            return false;
        }
        // An event without a park or a wait comes from a monitor that the JVM has entered during one of these steps.
        boolean parksOrWaits = frames.get(0).matches("java\\.lang\\.(VirtualThread|Object)\\..*");
        return !parksOrWaits
                || frames.stream()
                        .takeWhile(frame -> !frame.startsWith("io.stave."))
                        .anyMatch(frame -> CLASS_LOADING.stream().anyMatch(frame::startsWith));
    }

    private void run() throws Exception {
        driver.once(Canary::new);
        Path directory = home.resolve("store");
        Stave store = driver.once(() -> open(directory));
        driver.once(() -> store.put(KEY, new byte[Long.BYTES]));
        writes(store);
        reads(store);
        views(store);
        blobs(store);
        springCaches(store);
        metrics(store);
        try (ReadOnlyStave reader = driver.once(() -> Stave.openReadOnly(directory, options))) {
            driver.once(store::merge);
            driver.shared(ReadOnlyStave.class, reader);
            driver.concurrently(() -> ApiDriver.consume(reader));
        }
        driver.once(() -> {
            StoreInternals.saveImage(store);
            store.checkpointAsync(driver.newPath(), CheckpointOptions.defaults().verify(false))
                    .join();
            return Stave.restore(store.checkpoint(driver.newPath()).directory(), driver.newPath());
        });
        driver.concurrently(() -> ApiDriver.consume(store));

        Stave loading = driver.once(() -> open(directory));
        driver.concurrently(() -> List.of(loading.put(KEY, new byte[2 * BLOB_THRESHOLD]), loading.stats()));
        driver.concurrently(() -> ApiDriver.consume(loading));
        jcache();
    }

    private Stave open(Path directory) throws IOException {
        GateDirectory files = new GateDirectory(RealDirectory.create(directory));
        files.rule((operation, name, position, length) -> park(name));
        return Engine.open(files, options, EngineSettings.DEFAULT.withImageKeys(1));
    }

    private void writes(Stave store) throws Exception {
        driver.shared(Stave.class, store);
        driver.concurrently(() -> store.transaction(transaction -> {
            transaction.put(KEY, park(transaction.get(KEY)) == null ? KEY : new byte[Long.BYTES]);
            return true;
        }));
        driver.concurrently(() -> store.transaction(transaction -> {
            transaction.put(KEY, park(transaction.prefix(KEY).first()) == null ? KEY : new byte[Long.BYTES]);
            return true;
        }));
    }

    private void reads(Stave store) throws Exception {
        driver.fresh(Snapshot.class, store::snapshot);
        driver.fresh(Range.class, () -> store.prefix(KEY));
        driver.fresh(Range.Cursor.class, () -> store.prefix(KEY).entries());
        try (Snapshot snapshot = driver.once(store::snapshot)) {
            driver.once(() -> List.of(store.put(KEY, KEY), store.merge())); // the snapshot now reads replaced segments
            driver.shared(Snapshot.class, snapshot);
            driver.fresh(Snapshot.Cursor.class, snapshot::entriesInDiskOrder);
        }
        Changes changes = driver.once(() -> store.changes(new byte[0]));
        driver.token = driver.once(() -> {
            try (Changes.Cursor cursor = changes.after(changes.since())) {
                return cursor.token();
            }
        });
        driver.shared(Changes.class, changes);
        driver.fresh(Changes.Cursor.class, () -> changes.after(changes.since()));
        driver.fresh(Changes.Cursor.class, () -> store.changes(new byte[] {-1}).after(changes.since()));
    }

    private void views(Stave store) throws Exception {
        driver.view = store;
        driver.shared(KeySpace.class, store.space("bytes"));
        TypedStave<String, String> typed = store.space("text").typed(CODEC, CODEC);
        driver.shared(TypedStave.class, typed);
        driver.shared(ConcurrentMap.class, typed.asMap());
        driver.concurrently(() -> typed.asNavigableMap().pollFirstEntry());
        DurableQueue<String> queue = store.space("queue").queue(CODEC);
        driver.concurrently(() -> {
            queue.add("text");
            queue.add("text");
            queue.lease(Duration.ofMinutes(1), Duration.ofMinutes(1)).complete();
            return queue.poll();
        });
        driver.shared(TypedRange.class, typed.range(null, null));
        driver.shared(TypedChanges.class, typed.changes());
        driver.fresh(TypedChanges.Cursor.class, () -> typed.changes().after(0));
    }

    private void blobs(Stave store) throws Exception {
        for (int length : new int[] {1, 3 * BLOB_THRESHOLD}) {
            driver.fresh(BlobWriter.class, () -> {
                BlobWriter writer = store.openWriter(KEY);
                writer.write(ByteBuffer.allocate(length));
                return writer;
            });
            driver.fresh(BlobReader.class, () -> store.openReader(KEY));
        }
        driver.fresh(BlobUpload.class, () -> {
            BlobUpload upload = store.beginUpload(KEY);
            upload.write(0, ByteBuffer.allocate(1));
            upload.close();
            return store.resumeUpload(upload.id());
        });
    }

    /** A key that the caches can compare only with its {@code equals}. */
    private static final class OpaqueKey implements Serializable {
        private static final long serialVersionUID = 1;

        private final Set<String> parts = new HashSet<>(List.of("part"));

        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof OpaqueKey that && parts.equals(that.parts);
        }

        @Override
        public int hashCode() {
            return parts.hashCode();
        }
    }

    private void springCaches(Stave store) throws Exception {
        CacheOptions limited = CacheOptions.defaults().maxBytes(1 << 10).classes("io.stave.**");
        SpringCacheManager manager = new SpringCacheManager(store, limited);
        driver.concurrently(() -> manager.getCache("cache").get(new OpaqueKey(), () -> park("value")));
        driver.shared(org.springframework.cache.Cache.class, manager.getCache("cache"));
        driver.fresh(SpringCacheManager.class, () -> new SpringCacheManager(store, limited));
        driver.fresh(StaveCacheMetrics.class, () -> new StaveCacheMetrics(manager, "manager"));
    }

    private void metrics(Stave store) throws Exception {
        MeterRegistry registry = new SimpleMeterRegistry();
        driver.concurrently(() -> {
            try (StaveMetrics metrics = new StaveMetrics(store, "store")) {
                metrics.bindTo(registry);
                registry.getMeters().forEach(meter -> meter.measure().forEach(value -> park(value.getValue())));
            }
            return new StaveHealthIndicator(store).health();
        });
    }

    @SuppressWarnings("unchecked")
    private void jcache() throws Exception {
        JCacheProvider provider = new JCacheProvider();
        CacheManager manager = provider.getCacheManager(driver.newPath().toUri(), null);
        MutableConfiguration<Object, Object> configuration = new MutableConfiguration<>()
                .setWriteThrough(true)
                .setCacheWriterFactory(() -> park(callback(CacheWriter.class)));
        driver.shared(Cache.class, driver.once(() -> manager.createCache("cache", configuration)));
        driver.shared(CacheManager.class, manager);
        driver.shared(CachingProvider.class, provider);
        driver.concurrently(() -> ApiDriver.consume(provider));
    }
}
