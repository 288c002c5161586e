package io.stave.server.access;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.StoreHealth;
import io.stave.server.access.Grant.Right;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests creating and revoking tokens on several nodes. One store stands in for their replicated state. */
class TokenReplicatorTest {

    @TempDir
    private Path directory;

    private Path node(String name) throws IOException {
        Path data = directory.resolve(name);
        Files.createDirectories(NodeDirectory.of(data));
        return data;
    }

    @Test
    void tokenChangesFromAllNodesAreMerged() throws IOException {
        Path first = node("first");
        Path second = node("second");
        String shop = new AccessControl(first).create(new Grant("shop", Right.WRITE, null));
        String backup = new AccessControl(second).create(new Grant("backup", Right.READ, null));
        try (StandaloneService common = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            TokenReplicator ofFirst = new TokenReplicator(common, new AccessControl(first), first);
            AccessControl joining = new AccessControl(node("third"));
            joining.setJoining(true);
            assertThrows(ServiceException.class, joining::anonymous, "the cluster may have tokens");
            TokenReplicator ofSecond = new TokenReplicator(common, new AccessControl(second), second);
            exchange(ofFirst, ofSecond, new TokenReplicator(common, joining, directory.resolve("third")));
            assertEquals("shop", joining.of(shop).name());
            assertEquals("shop", new AccessControl(second).of(shop).name());
            assertEquals("backup", new AccessControl(first).of(backup).name());

            String own = Files.readString(first.resolve("tokens"));
            Files.writeString(first.resolve("tokens"), "");
            exchange(ofFirst, ofSecond);
            assertEquals(2, new AccessControl(second).grants().size(), "a truncated file must not revoke tokens");
            Files.writeString(first.resolve("tokens"), own);

            new AccessControl(first).delete("shop");
            String other = new AccessControl(second).create(new Grant("other", Right.READ, null));
            exchange(ofFirst, ofSecond);
            for (Path node : new Path[] {first, second}) {
                AccessControl access = new AccessControl(node);
                assertThrows(AccessException.class, () -> access.of(shop));
                assertEquals("other", access.of(other).name());
                assertEquals(2, access.grants().size());
            }

            List<String> edited = new ArrayList<>(AccessControl.lines(AccessControl.file(first)));
            assertTrue(edited.removeIf(line -> line.startsWith("other ")));
            Files.write(AccessControl.file(first), edited);
            exchange(ofFirst, ofSecond);
            assertThrows(
                    AccessException.class,
                    () -> new AccessControl(second).of(other),
                    "the token was removed from the file by hand");
        }
    }

    /** Its node has replicated it but has not yet seen the confirmation. */
    @ParameterizedTest
    @ValueSource(strings = {"first", "second"})
    void tokenRevokedRightAfterCreationStaysRevoked(String where) throws IOException {
        Path first = node("first");
        Path second = node("second");
        String secret = new AccessControl(first).create(new Grant("leaked", Right.ADMIN, null));
        try (StandaloneService common = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            TokenReplicator ofFirst = new TokenReplicator(common, new AccessControl(first), first);
            TokenReplicator ofSecond = new TokenReplicator(common, new AccessControl(second), second);
            ofFirst.exchange();
            ofFirst.await();
            exchange(ofSecond);
            assertTrue(new AccessControl(directory.resolve(where)).delete("leaked"));
            exchange(ofSecond);
            exchange(ofFirst, ofSecond);
        }
        for (Path node : List.of(first, second)) {
            assertThrows(AccessException.class, () -> new AccessControl(node).of(secret));
        }
    }

    /** Simulates a node that has lost data and is catching up from scratch. */
    @Test
    void laggingNodeKeepsItsNewerTokens() throws IOException {
        Path data = node("first");
        AccessControl access = new AccessControl(data);
        String secret = access.create(new Grant("shop", Right.READ, null));
        try (StandaloneService common = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            exchange(new TokenReplicator(common, access, data));
            KeyValueService behind = (KeyValueService) Proxy.newProxyInstance(
                    KeyValueService.class.getClassLoader(),
                    new Class<?>[] {KeyValueService.class},
                    (proxy, method, arguments) -> method.getName().equals("get") && arguments[1] == Consistency.ONE
                            ? CompletableFuture.completedFuture(null)
                            : method.invoke(common, arguments));
            exchange(new TokenReplicator(behind, access, data));
        }
        assertFalse(access.isOpen());
        assertEquals("shop", access.of(secret).name());
    }

    @Test
    void revokedTokenListDropsItsOldestEntryWhenFull() throws IOException {
        Path data = node("first");
        List<String> old = IntStream.range(0, AccessControl.MAX_REVOKED)
                .mapToObj(number -> "# withdrawn %064d".formatted(number))
                .toList();
        Files.write(AccessControl.file(data), old);
        AccessControl access = new AccessControl(data);
        assertFalse(access.create(new Grant("shop", Right.READ, null)).isEmpty());
        assertTrue(access.delete("shop"));
        List<String> lines = AccessControl.lines(AccessControl.file(data));
        assertEquals(old.subList(1, old.size()), lines.subList(0, lines.size() - 1));
    }

    /** Wraps a service to run a hook when the named method is called. The hook may supply the result. */
    private static KeyValueService withHook(KeyValueService service, String called, Supplier<@Nullable Object> step) {
        return (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(),
                new Class<?>[] {KeyValueService.class},
                (proxy, method, arguments) -> {
                    Object response = method.getName().equals(called) ? step.get() : null;
                    return response == null ? method.invoke(service, arguments) : response;
                });
    }

    @Test
    void concurrentlyCreatedTokensAreAllKept() throws IOException {
        Path first = node("first");
        Path second = node("second");
        String one = new AccessControl(first).create(new Grant("one", Right.READ, null));
        String other = new AccessControl(second).create(new Grant("other", Right.READ, null));
        try (StandaloneService common = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            TokenReplicator ofSecond = new TokenReplicator(common, new AccessControl(second), second);
            KeyValueService slow = withHook(common, "execute", () -> {
                exchange(ofSecond);
                return null;
            });
            exchange(new TokenReplicator(slow, new AccessControl(first), first), ofSecond);
        }
        for (Path node : List.of(first, second)) {
            assertEquals("one", new AccessControl(node).of(one).name());
            assertEquals("other", new AccessControl(node).of(other).name());
        }
    }

    /** The next sync replicates it. */
    @Test
    void tokenCreatedDuringTokenReplicationIsKept() throws Exception {
        Path first = node("first");
        Path second = node("second");
        assertFalse(new AccessControl(first)
                .create(new Grant("one", Right.READ, null))
                .isEmpty());
        try (StandaloneService common = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            exchange(new TokenReplicator(common, new AccessControl(first), first));
            AccessControl access = new AccessControl(second);
            Thread exchange = new Thread(new TokenReplicator(common, access, second)::exchange);
            synchronized (AccessControl.class) { // the lock that every writer of the file takes
                exchange.start();
                while (exchange.getState() != Thread.State.BLOCKED) {
                    Thread.onSpinWait();
                }
                assertFalse(access.create(new Grant("other", Right.READ, null)).isEmpty());
            }
            exchange.join();
            exchange(new TokenReplicator(common, access, second));
            assertEquals(
                    List.of("one", "other"),
                    access.grants().stream().map(Grant::name).toList());
        }
    }

    @Test
    void malformedTokenFileOnOneNodeDoesNotAffectOtherNodes() throws IOException {
        Path first = node("first");
        Path second = node("second");
        String secret = new AccessControl(first).create(new Grant("shop", Right.READ, null));
        try (StandaloneService common = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            TokenReplicator ofFirst = new TokenReplicator(common, new AccessControl(first), first);
            TokenReplicator ofSecond = new TokenReplicator(common, new AccessControl(second), second);
            exchange(ofFirst, ofSecond);
            String right = Files.readString(AccessControl.file(first));
            Files.writeString(AccessControl.file(first), right + "mistyped\n");
            exchange(ofFirst, ofSecond);
            assertEquals("shop", new AccessControl(second).of(secret).name());

            Files.writeString(AccessControl.file(first), right + "\n");
            exchange(ofFirst);
            assertTrue(new AccessControl(second).delete("shop"));
            exchange(ofSecond, ofFirst);
            assertEquals(List.of(), new AccessControl(first).grants());
        }
    }

    @Test
    void joiningNodeDoesNotAssumeThereAreNoTokens() throws IOException {
        Path data = node("new");
        AccessControl access = new AccessControl(data);
        access.setJoining(true);
        try (StandaloneService empty = StandaloneService.open(directory.resolve("store"), Durability.OS, Map.of())) {
            StoreHealth joining = new StoreHealth(true, true, false, true, null, List.of("joining"));
            exchange(new TokenReplicator(withHook(empty, "health", () -> joining), access, data));
        }
        assertTrue(access.isJoining());
    }

    @Test
    void nodeStoppedWhileJoiningStillTreatsTokensAsUnknown() throws IOException {
        Path data = Files.createDirectory(directory.resolve("new"));
        assertFalse(TokenReplicator.areUnknown(data, false));
        assertTrue(TokenReplicator.areUnknown(data, true));
        Files.createDirectories(NodeDirectory.of(data));
        assertTrue(TokenReplicator.areUnknown(data, false));
    }

    /** Makes each node publish its changes and apply those of its peers. */
    private static void exchange(TokenReplicator... nodes) {
        for (int i = 0; i < 2; i++) {
            for (TokenReplicator node : nodes) {
                node.exchange();
                node.await();
            }
        }
        for (TokenReplicator node : nodes) {
            node.exchange();
            node.await();
        }
    }
}
