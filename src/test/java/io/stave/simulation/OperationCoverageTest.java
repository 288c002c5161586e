package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.stave.Batch;
import io.stave.BlobReader;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Changes;
import io.stave.CheckpointOptions;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.TransactionHandle;
import io.stave.WriteOptions;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** No feature stays outside: the simulation calls each public operation, in one of its overloads, or it is exempt. */
@Tag("checks")
class OperationCoverageTest {

    private static final List<Class<?>> API = List.of(
            Stave.class,
            ReadOnlyStave.class,
            Snapshot.class,
            Snapshot.Cursor.class,
            TransactionHandle.class,
            Batch.class,
            Range.class,
            Range.Cursor.class,
            Changes.class,
            Changes.Cursor.class,
            BlobReader.class,
            BlobWriter.class,
            BlobUpload.class);

    /** The reason for each group of exempt operations, which are named by the type that declares them. */
    private static final Map<String, String> EXEMPT = Map.of(
            "takes a path; the simulation calls the same code with a simulated directory",
            "Stave.openTemporary Stave.checkpointAsync Stave.restore",
            "only encodes keys or values for an operation that the simulation calls",
            "Stave.space Stave.typed Stave.increment ReadView.space ReadView.spaces KeySpaceReader.typed Batch.drop"
                    + " Transaction.on Transaction.increment",
            "does not touch the store",
            "Batch.store Batch.count Batch.conditions Batch.bytes Batch.isEmpty Batch.clear Changes.storeId"
                    + " BlobReader.write BlobReader.truncate",
            "adapts an operation that the simulation calls to an interface of the JDK",
            "BlobReader.stream BlobReader.transferTo Range.Cursor.iterator"
                    + " Snapshot.Cursor.iterator Snapshot.Cursor.stream",
            "needs lasting damage in an open store, which DamageTest has",
            "Range.Cursor.skipDamage Snapshot.Cursor.skipDamage");

    private static final List<Class<?>> OPTIONS =
            List.of(Options.class, WriteOptions.class, MergePolicy.class, CheckpointOptions.class);

    private static final Map<String, String> EXEMPT_OPTIONS = Map.of(
            "Options.keydir", "Chronicle Map has threads and files of its own",
            "Options.cacheName",
                    "simulated processes share a JVM, and so would share a cache; CachedRecordsTest has it",
            "Options.batchBytes", "can only be raised above what a run ever writes");

    @Test
    void everyOperationIsSimulatedOrExempt() {
        Set<String> exempt =
                new TreeSet<>(List.of(String.join(" ", EXEMPT.values()).split(" ")));
        Set<String> unused = new TreeSet<>(exempt);
        Set<String> missing = new TreeSet<>();
        JavaClasses simulation = simulation();
        for (Class<?> type : API) {
            Set<String> called = calledOn(type, simulation);
            for (Method method : type.getMethods()) {
                String name = method.getName();
                String qualified = method.getDeclaringClass()
                                .getName()
                                .replace("io.stave.", "")
                                .replace('$', '.') + "." + name;
                if (isOperation(method) && !called.contains(name)) {
                    unused.remove(qualified);
                    if (!exempt.contains(qualified)) {
                        missing.add(qualified);
                    }
                }
            }
        }
        assertEquals(Set.of(), missing, "call these in an Operation, or list them in EXEMPT with a reason");
        assertEquals(Set.of(), unused, "exemptions that are not needed");
    }

    /** Options count as operations. Their getters have the same names, so only calls with arguments count. */
    @Test
    void everyOptionIsGeneratedOrExempt() {
        Set<String> generated = simulation().stream()
                .flatMap(type -> type.getMethodCallsFromSelf().stream())
                .filter(call -> !call.getTarget().getRawParameterTypes().isEmpty())
                .map(call -> call.getTargetOwner().getSimpleName() + "." + call.getName())
                .collect(Collectors.toSet());
        Set<String> missing = OPTIONS.stream()
                .flatMap(type -> Stream.of(type.getMethods()))
                .filter(method -> isOperation(method) && method.getParameterCount() > 0)
                .map(method -> method.getDeclaringClass().getSimpleName() + "." + method.getName())
                .filter(option -> !generated.contains(option))
                .collect(Collectors.toCollection(TreeSet::new));
        assertEquals(new TreeSet<>(EXEMPT_OPTIONS.keySet()), missing, "draw these, or list them with a reason");
    }

    /** Only the classes whose calls are compared with the model. */
    private static JavaClasses simulation() {
        return new ClassFileImporter()
                .withImportOption(location ->
                        !location.matches(Pattern.compile(".*(Test|AtomicWrite|AllocationRun)(\\$.*)?\\.class")))
                .importPackagesOf(Simulation.class);
    }

    private static boolean isOperation(Method method) {
        return method.getDeclaringClass().getPackageName().equals("io.stave")
                && !method.isAnnotationPresent(Deprecated.class)
                && !Set.of("equals", "hashCode", "toString").contains(method.getName());
    }

    /** A call through a supertype counts, since the simulation reads all views with the same code. */
    private static Set<String> calledOn(Class<?> type, JavaClasses simulation) {
        return simulation.stream()
                .map(JavaClass::getCodeUnitAccessesFromSelf)
                .flatMap(Set::stream)
                .filter(call -> call.getTargetOwner().getPackageName().equals("io.stave"))
                .filter(call -> call.getTargetOwner().reflect().isAssignableFrom(type))
                .map(call -> call.getName())
                .collect(Collectors.toSet());
    }
}
