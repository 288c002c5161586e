package io.stave.engine.write;

import io.stave.internal.Bounds;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A set of key ranges that finds one containing a given key in logarithmic time. It is a treap ordered by lower bound,
 * in which each node knows the highest upper bound of its subtree. The elements are the nodes, so no operation
 * allocates or can fail halfway. Not thread-safe.
 */
public final class IntervalTree {

    /** A range, which must not change while it is in a tree. */
    public static class Node {
        Bounds interval;

        /** Orders equal lower bounds and, being scrambled, balances the tree. 0 while the node is not in one. */
        private long priority;

        private @Nullable Node left;
        private @Nullable Node right;

        /** Null if a range in the subtree has no upper bound. */
        private byte @Nullable [] maxTo;

        protected Node(Bounds interval) {
            this.interval = interval;
        }
    }

    private @Nullable Node root;

    /** The state of a xorshift generator, which yields neither 0 nor a repetition. */
    private long random = 1;

    boolean isEmpty() {
        return root == null;
    }

    /** Returns any node whose range contains the key, or null. */
    @Nullable
    Node find(byte[] key) {
        Node node = root;
        while (node != null && !node.interval.contains(key)) {
            // If a range on the left ends after the key but misses it, it begins after it, as do all on the right.
            node = node.left != null && Bounds.compare(key, node.left.maxTo) < 0 ? node.left : node.right;
        }
        return node;
    }

    /** Visits the nodes that share a key with a range. The action must not change the tree. */
    public void forEachOverlapping(Bounds range, Consumer<Node> action) {
        forEachOverlapping(root, range, action);
    }

    private static void forEachOverlapping(@Nullable Node top, Bounds range, Consumer<Node> action) {
        for (Node node = top; node != null && Bounds.compare(range.from(), node.maxTo) < 0; node = node.right) {
            forEachOverlapping(node.left, range, action);
            if (Bounds.compare(node.interval.from(), range.to()) >= 0) {
                return;
            }
            if (Bounds.compare(range.from(), node.interval.to()) < 0) {
                action.accept(node);
            }
        }
    }

    /** Adds a node that is not in the tree, unless its range is empty. */
    public void add(Node node) {
        if (!node.interval.isEmpty()) {
            random ^= random << 13;
            random ^= random >>> 7;
            random ^= random << 17;
            node.priority = random;
            root = insert(root, update(node));
        }
    }

    /** Removes a node if it is in the tree. */
    public void remove(Node node) {
        if (node.priority != 0) {
            root = delete(root, node);
            node.priority = 0;
            node.left = null;
            node.right = null;
        }
    }

    private static Node insert(@Nullable Node top, Node node) {
        if (top == null) {
            return node;
        }
        boolean before = isBefore(node, top);
        Node child = insert(before ? top.left : top.right, node);
        boolean rotate = child.priority > top.priority;
        if (before) {
            top.left = rotate ? child.right : child;
            child.right = rotate ? top : child.right;
        } else {
            top.right = rotate ? child.left : child;
            child.left = rotate ? top : child.left;
        }
        update(top);
        return rotate ? update(child) : top;
    }

    private static @Nullable Node delete(@Nullable Node top, Node node) {
        if (top == null || top.priority == node.priority) {
            return join(node.left, node.right);
        }
        if (isBefore(node, top)) {
            top.left = delete(top.left, node);
        } else {
            top.right = delete(top.right, node);
        }
        return update(top);
    }

    private static @Nullable Node join(@Nullable Node low, @Nullable Node high) {
        if (low == null || high == null) {
            return low == null ? high : low;
        }
        if (low.priority > high.priority) {
            low.right = join(low.right, high);
            return update(low);
        }
        high.left = join(low, high.left);
        return update(high);
    }

    /** Ties go by the low bits of the priorities. Going by the priorities themselves would degenerate into a list. */
    private static boolean isBefore(Node one, Node other) {
        int order = Bounds.compare(one.interval.from(), other.interval.from());
        return order != 0 ? order < 0 : Long.reverse(one.priority) < Long.reverse(other.priority);
    }

    private static Node update(Node node) {
        node.maxTo = max(max(node.interval.to(), node.left), node.right);
        return node;
    }

    private static byte @Nullable [] max(byte @Nullable [] to, @Nullable Node subtree) {
        return subtree != null && Bounds.compare(to, subtree.maxTo) < 0 ? subtree.maxTo : to;
    }
}
