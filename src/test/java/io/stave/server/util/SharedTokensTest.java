package io.stave.server.util;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.StoreHealth;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.replica.local.LocalStore;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.ServiceException;
import io.stave.server.util.Grant.Right;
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

/** Tokens that are made and withdrawn on several nodes; a store stands for what they share. */
class SharedTokensTest {

    @TempDir
    private Path directory;

    private Path node(String name) throws IOException {
        Path data = directory.resolve(name);
        Files.createDirectories(NodeDirectory.of(data));
        return data;
    }

    @Test
    void changesOfAllNodesAddUp() throws IOException {
        Path first = node("first");
        Path second = node("second");
        String shop = new Access(first).create(new Grant("shop", Right.WRITE, null));
        String backup = new Access(second).create(new Grant("backup", Right.READ, null));
        try (LocalStore common = LocalStore.open(directory.resolve("store"), Durability.OS, Map.of())) {
            SharedTokens ofFirst = new SharedTokens(common, new Access(first), first);
            Access joining = new Access(node("third"));
            joining.setJoining(true);
            assertThrows(ServiceException.class, joining::anonymous, "there may be tokens");
            SharedTokens ofSecond = new SharedTokens(common, new Access(second), second);
            exchange(ofFirst, ofSecond, new SharedTokens(common, joining, directory.resolve("third")));
            assertEquals("shop", joining.of(shop).name());
            assertEquals("shop", new Access(second).of(shop).name());
            assertEquals("backup", new Access(first).of(backup).name());

            String own = Files.readString(first.resolve("tokens"));
            Files.writeString(first.resolve("tokens"), "");
            exchange(ofFirst, ofSecond);
            assertEquals(2, new Access(second).grants().size(), "a file that was cut off withdraws nothing");
            Files.writeString(first.resolve("tokens"), own);

            new Access(first).delete("shop");
            String other = new Access(second).create(new Grant("other", Right.READ, null));
            exchange(ofFirst, ofSecond);
            for (Path node : new Path[] {first, second}) {
                Access access = new Access(node);
                assertThrows(AccessException.class, () -> access.of(shop));
                assertEquals("other", access.of(other).name());
                assertEquals(2, access.grants().size());
            }

            List<String> edited = new ArrayList<>(Access.lines(Access.file(first)));
            assertTrue(edited.removeIf(line -> line.startsWith("other ")));
            Files.write(Access.file(first), edited);
            exchange(ofFirst, ofSecond);
            assertThrows(AccessException.class, () -> new Access(second).of(other), "it was deleted by hand");
        }
    }

    /** Its node has given it to the others, and has not heard yet that they have it. */
    @ParameterizedTest
    @ValueSource(strings = {"first", "second"})
    void aTokenStaysWithdrawnThatWasMadeJustBefore(String where) throws IOException {
        Path first = node("first");
        Path second = node("second");
        String secret = new Access(first).create(new Grant("leaked", Right.ADMIN, null));
        try (LocalStore common = LocalStore.open(directory.resolve("store"), Durability.OS, Map.of())) {
            SharedTokens ofFirst = new SharedTokens(common, new Access(first), first);
            SharedTokens ofSecond = new SharedTokens(common, new Access(second), second);
            ofFirst.exchange();
            ofFirst.await();
            exchange(ofSecond);
            assertTrue(new Access(directory.resolve(where)).delete("leaked"));
            exchange(ofSecond);
            exchange(ofFirst, ofSecond);
        }
        for (Path node : List.of(first, second)) {
            assertThrows(AccessException.class, () -> new Access(node).of(secret));
        }
    }

    /** As one that has forgotten something, and gets all data again. */
    @Test
    void aNodeWhoseDataIsBehindItsTokensKeepsThem() throws IOException {
        Path data = node("first");
        Access access = new Access(data);
        String secret = access.create(new Grant("shop", Right.READ, null));
        try (LocalStore common = LocalStore.open(directory.resolve("store"), Durability.OS, Map.of())) {
            exchange(new SharedTokens(common, access, data));
            KeyValueService behind = (KeyValueService) Proxy.newProxyInstance(
                    KeyValueService.class.getClassLoader(),
                    new Class<?>[] {KeyValueService.class},
                    (proxy, method, arguments) -> method.getName().equals("get") && arguments[1] == Consistency.ONE
                            ? CompletableFuture.completedFuture(null)
                            : method.invoke(common, arguments));
            exchange(new SharedTokens(behind, access, data));
        }
        assertFalse(access.isOpen());
        assertEquals("shop", access.of(secret).name());
    }

    @Test
    void onlyTheLastWithdrawnTokensAreRemembered() throws IOException {
        Path data = node("first");
        List<String> old = IntStream.range(0, Access.MOST_WITHDRAWN)
                .mapToObj(number -> "# withdrawn %064d".formatted(number))
                .toList();
        Files.write(Access.file(data), old);
        Access access = new Access(data);
        assertFalse(access.create(new Grant("shop", Right.READ, null)).isEmpty());
        assertTrue(access.delete("shop"));
        List<String> lines = Access.lines(Access.file(data));
        assertEquals(old.subList(1, old.size()), lines.subList(0, lines.size() - 1));
    }

    /** Does something whenever a method of a service is called, whose answer it may give. */
    private static KeyValueService beside(KeyValueService service, String called, Supplier<@Nullable Object> step) {
        return (KeyValueService) Proxy.newProxyInstance(
                KeyValueService.class.getClassLoader(),
                new Class<?>[] {KeyValueService.class},
                (proxy, method, arguments) -> {
                    Object answer = method.getName().equals(called) ? step.get() : null;
                    return answer == null ? method.invoke(service, arguments) : answer;
                });
    }

    @Test
    void tokensThatAreMadeAtTheSameTimeAllStay() throws IOException {
        Path first = node("first");
        Path second = node("second");
        String one = new Access(first).create(new Grant("one", Right.READ, null));
        String other = new Access(second).create(new Grant("other", Right.READ, null));
        try (LocalStore common = LocalStore.open(directory.resolve("store"), Durability.OS, Map.of())) {
            SharedTokens ofSecond = new SharedTokens(common, new Access(second), second);
            KeyValueService slow = beside(common, "execute", () -> {
                exchange(ofSecond);
                return null;
            });
            exchange(new SharedTokens(slow, new Access(first), first), ofSecond);
        }
        for (Path node : List.of(first, second)) {
            assertEquals("one", new Access(node).of(one).name());
            assertEquals("other", new Access(node).of(other).name());
        }
    }

    /** It is exchanged next. */
    @Test
    void aTokenStaysThatIsMadeWhileThoseOfOthersAreWritten() throws Exception {
        Path first = node("first");
        Path second = node("second");
        assertFalse(new Access(first).create(new Grant("one", Right.READ, null)).isEmpty());
        try (LocalStore common = LocalStore.open(directory.resolve("store"), Durability.OS, Map.of())) {
            exchange(new SharedTokens(common, new Access(first), first));
            Access access = new Access(second);
            Thread exchange = new Thread(new SharedTokens(common, access, second)::exchange);
            synchronized (Access.class) { // as whoever changes the file does
                exchange.start();
                while (exchange.getState() != Thread.State.BLOCKED) {
                    Thread.onSpinWait();
                }
                assertFalse(access.create(new Grant("other", Right.READ, null)).isEmpty());
            }
            exchange.join();
            exchange(new SharedTokens(common, access, second));
            assertEquals(
                    List.of("one", "other"),
                    access.grants().stream().map(Grant::name).toList());
        }
    }

    @Test
    void whatAnEditorLeavesHoldsUpNoOtherNode() throws IOException {
        Path first = node("first");
        Path second = node("second");
        String secret = new Access(first).create(new Grant("shop", Right.READ, null));
        try (LocalStore common = LocalStore.open(directory.resolve("store"), Durability.OS, Map.of())) {
            SharedTokens ofFirst = new SharedTokens(common, new Access(first), first);
            SharedTokens ofSecond = new SharedTokens(common, new Access(second), second);
            exchange(ofFirst, ofSecond);
            String right = Files.readString(Access.file(first));
            Files.writeString(Access.file(first), right + "mistyped\n");
            exchange(ofFirst, ofSecond);
            assertEquals("shop", new Access(second).of(secret).name());

            Files.writeString(Access.file(first), right + "\n");
            exchange(ofFirst);
            assertTrue(new Access(second).delete("shop"));
            exchange(ofSecond, ofFirst);
            assertEquals(List.of(), new Access(first).grants());
        }
    }

    @Test
    void aNodeThatIsNoMemberYetDoesNotTakeNoTokensForNone() throws IOException {
        Path data = node("new");
        Access access = new Access(data);
        access.setJoining(true);
        try (LocalStore empty = LocalStore.open(directory.resolve("store"), Durability.OS, Map.of())) {
            StoreHealth joining = new StoreHealth(true, true, false, true, null, List.of("joining"));
            exchange(new SharedTokens(beside(empty, "health", () -> joining), access, data));
        }
        assertTrue(access.isJoining());
    }

    @Test
    void whoWasStoppedWhileItJoinedStillDoesNotKnowTheTokens() throws IOException {
        Path data = Files.createDirectory(directory.resolve("new"));
        assertFalse(SharedTokens.areUnknown(data, false));
        assertTrue(SharedTokens.areUnknown(data, true));
        Files.createDirectories(NodeDirectory.of(data));
        assertTrue(SharedTokens.areUnknown(data, false));
    }

    /** Each writes its changes, and takes those of the other. */
    private static void exchange(SharedTokens... nodes) {
        for (int i = 0; i < 2; i++) {
            for (SharedTokens node : nodes) {
                node.exchange();
                node.await();
            }
        }
        for (SharedTokens node : nodes) {
            node.exchange();
            node.await();
        }
    }
}
