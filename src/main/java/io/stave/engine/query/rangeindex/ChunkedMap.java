package io.stave.engine.query.rangeindex;

import io.stave.engine.format.hint.AbbreviatedKeys;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A sorted map for one writer and any number of readers, which take no lock. It is a copy-on-write tree of two levels.
 * A search compares {@link AbbreviatedKeys}, and so has a few cache misses where a skip list has dozens.
 */
final class ChunkedMap<V> {

    private static final int MAX_CHUNK = 128;
    private static final int MIN_CHUNK = MAX_CHUNK / 8;

    /** Lets a chunk change without a copy of the root, as long as its first key stays. */
    private static final class Holder<V> {
        volatile Node<V> chunk;

        Holder(Node<V> chunk) {
            this.chunk = chunk;
        }
    }

    private final Node<Holder<V>> empty = new Node<>(new byte[0][], new Object[0]);

    /** The chunks by their first keys. None is empty. */
    private volatile Node<Holder<V>> root = empty;

    /** Returns the value of the last key before this one, or at it if {@code inclusive}. Null is after all keys. */
    @Nullable
    V last(byte @Nullable [] key, boolean inclusive) {
        Node<Holder<V>> chunks = root;
        int at = chunks.countBefore(key, inclusive) - 1;
        if (at < 0) {
            return null;
        }
        Node<V> chunk = chunks.value(at).chunk;
        return chunk.value(chunk.countBefore(key, inclusive) - 1);
    }

    /** Returns the value of the first key after this one, or of the very first if it is null. */
    @Nullable
    V firstAfter(byte @Nullable [] key) {
        Node<Holder<V>> chunks = root;
        for (int at = key == null ? 0 : chunkOf(chunks, key); at < chunks.size(); at++) {
            Node<V> chunk = chunks.value(at).chunk;
            int index = key == null ? 0 : chunk.countBefore(key, true);
            if (index < chunk.size()) {
                return chunk.value(index);
            }
        }
        return null;
    }

    private static int chunkOf(Node<?> chunks, byte[] key) {
        return Math.max(0, chunks.countBefore(key, true) - 1);
    }

    /** Sets the value of a key, or removes the key if that is null. Returns the previous value. */
    @Nullable
    V set(byte[] key, @Nullable V value) {
        Node<V> entry = value == null ? Node.of(List.of()) : Node.of(List.of(Map.entry(key, value)));
        if (root.size() == 0) {
            replace(0, 0, entry);
            return null;
        }
        int at = chunkOf(root, key);
        Holder<V> holder = root.value(at);
        Node<V> old = holder.chunk;
        int from = old.countBefore(key, false);
        int to = old.countBefore(key, true);
        Node<V> chunk = old.splice(from, to, entry);
        if (chunk.size() < MIN_CHUNK && at + 1 < root.size()) {
            replace(at, at + 2, chunk.splice(chunk.size(), chunk.size(), root.value(at + 1).chunk));
        } else if (from == 0 || chunk.size() > MAX_CHUNK) {
            replace(at, at + 1, chunk);
        } else {
            holder.chunk = chunk;
        }
        return from == to ? null : old.value(from);
    }

    /** Replaces some chunks with these entries. */
    private void replace(int from, int to, Node<V> entries) {
        int half = entries.size() > MAX_CHUNK ? entries.size() / 2 : 0;
        List<Map.Entry<byte[], Holder<V>>> chunks = Stream.of(
                        entries.slice(0, half), entries.slice(half, entries.size()))
                .filter(chunk -> chunk.size() > 0)
                .map(chunk -> Map.entry(chunk.keys[0], new Holder<>(chunk)))
                .toList();
        root = root.splice(from, to, Node.of(chunks));
    }

    /** Works on a full heap. */
    void clear() {
        root = empty;
    }

    /** Sorted entries. Immutable. */
    private static final class Node<V> {
        private static final byte[] NO_KEY = {};

        private final byte[][] keys;
        private final Object[] values;
        private final AbbreviatedKeys words;

        Node(byte[][] keys, Object[] values) {
            this.keys = keys;
            this.values = values;
            this.words = keys.length == 0
                    ? AbbreviatedKeys.between(NO_KEY, NO_KEY, 0)
                    : AbbreviatedKeys.between(keys[0], keys[keys.length - 1], keys.length);
            for (int i = 0; i < keys.length; i++) {
                words.set(i, words.abbreviate(keys[i]));
            }
        }

        static <V> Node<V> of(List<Map.Entry<byte[], V>> entries) {
            return new Node<>(
                    entries.stream().map(Map.Entry::getKey).toArray(byte[][]::new),
                    entries.stream().map(Map.Entry::getValue).toArray());
        }

        int size() {
            return keys.length;
        }

        @SuppressWarnings("unchecked")
        V value(int index) {
            return (V) values[index];
        }

        int countBefore(byte @Nullable [] key, boolean inclusive) {
            if (key == null) {
                return keys.length;
            }
            long word = words.abbreviate(key);
            int below = words.countBelow(word);
            int at = Arrays.binarySearch(keys, below, words.countUpTo(word, below), key, Arrays::compareUnsigned);
            return at < 0 ? -at - 1 : inclusive ? at + 1 : at;
        }

        Node<V> slice(int from, int to) {
            return to - from == size()
                    ? this
                    : new Node<>(Arrays.copyOfRange(keys, from, to), Arrays.copyOfRange(values, from, to));
        }

        /** Returns a node in which these positions are replaced with other entries. */
        Node<V> splice(int from, int to, Node<V> middle) {
            return new Node<>(splice(keys, from, to, middle.keys), splice(values, from, to, middle.values));
        }

        private static <T> T[] splice(T[] array, int from, int to, T[] middle) {
            T[] result = Arrays.copyOf(array, array.length - (to - from) + middle.length);
            System.arraycopy(middle, 0, result, from, middle.length);
            System.arraycopy(array, to, result, from + middle.length, array.length - to);
            return result;
        }
    }
}
