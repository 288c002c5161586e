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
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.TransactionHandle;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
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
            "Stave.open Stave.checkpoint Stave.checkpointAsync Stave.restore",
            "only encodes keys or values for an operation that the simulation calls",
            "Stave.space Stave.typed Stave.increment ReadView.space ReadView.spaces KeySpaceReader.typed Batch.drop"
                    + " Transaction.on Transaction.increment",
            "is what runInTransaction calls",
            "Stave.transaction",
            "does not touch the store",
            "Batch.store Batch.count Batch.conditions Batch.bytes Batch.isEmpty Batch.clear Changes.storeId"
                    + " BlobWriter.length BlobReader.inBlob BlobReader.write BlobReader.truncate",
            "adapts an operation that the simulation calls to an interface of the JDK",
            "BlobReader.stream BlobReader.transferTo BlobWriter.stream Range.Cursor.iterator"
                    + " Snapshot.Cursor.iterator Snapshot.Cursor.stream",
            "needs lasting damage in an open store, which DamageTest has",
            "Range.Cursor.skipDamage Snapshot.Cursor.skipDamage");

    @Test
    void everyOperationIsSimulatedOrExempt() {
        Set<String> exempt =
                new TreeSet<>(List.of(String.join(" ", EXEMPT.values()).split(" ")));
        Set<String> unused = new TreeSet<>(exempt);
        Set<String> missing = new TreeSet<>();
        JavaClasses simulation = new ClassFileImporter().importPackagesOf(Simulation.class);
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
