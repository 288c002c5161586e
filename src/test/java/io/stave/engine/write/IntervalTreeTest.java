package io.stave.engine.write;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.write.IntervalTree.Node;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class IntervalTreeTest {

    private final IntervalTree tree = new IntervalTree();

    private static byte[] key(int number) {
        return new byte[] {(byte) (number >> 8), (byte) number};
    }

    @Test
    void findsARangeExactlyIfOneContainsTheKey() {
        Random random = new Random(1);
        List<Node> nodes = new ArrayList<>();
        for (int i = 0; i < 20_000; i++) {
            if (random.nextInt(60) < nodes.size()) {
                tree.remove(nodes.remove(random.nextInt(nodes.size())));
            } else {
                int from = random.nextInt(300);
                byte[] to = random.nextInt(100) == 0 ? null : key(from + random.nextInt(12));
                nodes.add(new Node(Bounds.between(key(from), to)));
                tree.add(nodes.get(nodes.size() - 1));
            }
            byte[] key = key(random.nextInt(320));
            Node found = tree.find(key);
            assertEquals(nodes.stream().anyMatch(node -> node.interval.contains(key)), found != null);
            assertTrue(found == null || (nodes.contains(found) && found.interval.contains(key)));
        }
        nodes.forEach(tree::remove);
        assertTrue(tree.isEmpty());
    }

    /** An unbalanced tree would overflow the stack. */
    @Test
    void staysBalancedWithEqualRanges() {
        List<Node> nodes =
                Stream.generate(() -> new Node(Bounds.of(key(1)))).limit(50_000).toList();
        nodes.forEach(tree::add);
        nodes.forEach(tree::remove);
        assertNull(tree.find(key(1)));
    }
}
