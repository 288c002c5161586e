package io.stave;

import static com.tngtech.archunit.base.DescribedPredicate.alwaysTrue;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameStartingWith;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import com.tngtech.archunit.ArchConfiguration;
import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.Restore;
import io.stave.server.Main;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the server may depend on. {@link ArchitectureTest} covers the store. */
@Tag("checks")
class ServerArchitectureTest {

    private static JavaClasses classes;

    @BeforeAll
    static void importClasses() {
        ArchConfiguration.get().setResolveMissingDependenciesFromClassPath(false);
        classes = new ClassFileImporter().importPath(ClassPaths.of(Main.class));
    }

    @Test
    void serverUsesOnlyTheFileAccessTheRecordChecksTheRestoreAndTheSpiOfTheEngine() {
        forbid(
                alwaysTrue(),
                resideInAPackage("io.stave.engine..")
                        .and(resideOutsideOfPackages("io.stave.engine.io..", "io.stave.engine.spi"))
                        .and(DescribedPredicate.not(nameStartingWith(RecordChecks.class.getName())))
                        .and(DescribedPredicate.not(belongToAnyOf(Restore.class))));
    }

    @Test
    void onlyTheGroupsAndTheTransportKnowMoreOfJRaftThanItsAddresses() {
        forbid(
                resideOutsideOfPackages("io.stave.server.cluster.group", "io.stave.server.cluster.wire"),
                resideInAPackage("com.alipay..")
                        .and(DescribedPredicate.not(belongToAnyOf(PeerId.class, Endpoint.class))));
    }

    @Test
    void packagesHaveNoCycles() {
        slices().matching("io.(**)").should().beFreeOfCycles().check(classes);
    }

    @Test
    void serverProtocolsReachTheStoreOnlyThroughTheService() {
        forbid(resideInAnyPackage("io.stave.server.http..", "io.stave.server.redis.."), belongToAnyOf(Stave.class));
    }

    @Test
    void serverLeavesOptionalDependenciesOfTheLibraryAlone() {
        forbid(
                alwaysTrue(),
                resideInAnyPackage("io.stave.crashtest..", "io.stave.spring..", "com.github.luben..", "jdk.jfr.."));
    }

    @Test
    void noAgronaClassThatNeedsJvmFlagsIsUsed() {
        forbid(alwaysTrue(), ArchitectureTest.NEEDS_JVM_FLAGS);
    }

    private static void forbid(
            DescribedPredicate<? super JavaClass> users, DescribedPredicate<? super JavaClass> dependencies) {
        noClasses().that(users).should().dependOnClassesThat(dependencies).check(classes);
    }
}
