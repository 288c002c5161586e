package io.stave;

import io.stave.internal.Bounds;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Applies a key codec and a value codec to the reads of a key space. */
final class DecodingReader<K, V> implements TypedReader<K, V> {
    private final KeySpaceReader space;
    private final Codec<K> keys;
    private final Codec<V> values;

    /** The key codec if it is a tuple, whose prefixes consist of whole components. */
    private final @Nullable TupleCodec<K> tuple;

    DecodingReader(KeySpaceReader space, Codec<K> keys, Codec<V> values) {
        this.space = space;
        this.keys = Codecs.withoutNull(Objects.requireNonNull(keys, "keys"));
        this.values = Codecs.withoutNull(Objects.requireNonNull(values, "values"));
        this.tuple = keys instanceof TupleCodec<K> codec ? codec : null;
    }

    /** Reads another key space with the codecs of {@code template}. */
    DecodingReader(KeySpaceReader space, DecodingReader<K, V> template) {
        this.space = space;
        this.keys = template.keys;
        this.values = template.values;
        this.tuple = template.tuple;
    }

    @Override
    public @Nullable V get(K key) {
        return decodeValue(space.get(keys.encode(key)));
    }

    @Override
    public List<@Nullable V> getAll(List<? extends K> keys) {
        List<@Nullable V> found = new ArrayList<>(keys.size());
        for (byte[] value : space.getAll(keys.stream().map(this.keys::encode).toList())) {
            found.add(decodeValue(value));
        }
        return found;
    }

    @Override
    public @Nullable TypedEntry<K, V> getEntry(K key) {
        Entry entry = space.getEntry(keys.encode(key));
        return entry == null ? null : decode(entry);
    }

    @Override
    public boolean contains(K key) {
        return space.contains(keys.encode(key));
    }

    @Override
    public TypedRange<K, V> range(@Nullable K from, @Nullable K to) {
        return new TypedRange<>(
                this, Bounds.between(from == null ? null : keys.encode(from), to == null ? null : keys.encode(to)));
    }

    @Override
    public TypedRange<K, V> prefix(K prefix) {
        return new TypedRange<>(this, Bounds.of(keys.encode(prefix)));
    }

    @Override
    public <P> TypedRange<K, V> prefix(P prefix, Codec<P> codec) {
        byte[] encoded = encodePrefix(prefix, codec);
        return new TypedRange<>(this, Bounds.of(encoded), encoded, List.of(codec));
    }

    @Override
    public <A, B> TypedRange<K, V> prefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec) {
        byte[] prefix = encodePrefix(first, firstCodec, second, secondCodec);
        return new TypedRange<>(this, Bounds.of(prefix), prefix, List.of(firstCodec, secondCodec));
    }

    <P> byte[] encodePrefix(P prefix, Codec<P> codec) {
        if (tuple != null) {
            tuple.checkPrefix(List.of(codec));
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        append(bytes, codec, prefix);
        return bytes.toByteArray();
    }

    <A, B> byte[] encodePrefix(A first, Codec<A> firstCodec, B second, Codec<B> secondCodec) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        tuple("a prefix of two components").checkPrefix(List.of(firstCodec, secondCodec));
        append(bytes, firstCodec, first);
        append(bytes, secondCodec, second);
        return bytes.toByteArray();
    }

    /** Returns the key codec, or throws if it is not the tuple that {@code feature} needs. */
    TupleCodec<K> tuple(String feature) {
        if (tuple == null) {
            throw new IllegalArgumentException(feature + " needs a key codec from Codec.tuple");
        }
        return tuple;
    }

    KeySpaceReader space() {
        return space;
    }

    private <C> void append(ByteArrayOutputStream prefix, Codec<C> codec, C component) {
        if (tuple != null) {
            TupleCodec.write(prefix, codec, component);
        } else {
            prefix.writeBytes(Codecs.withoutNull(codec).encode(component));
        }
    }

    Codec<K> keys() {
        return keys;
    }

    Codec<V> values() {
        return values;
    }

    TypedEntry<K, V> decode(Entry entry) {
        return new TypedEntry<>(
                keys.decode(entry.key()), values.decode(entry.value()), entry.version(), entry.expiry());
    }

    @Nullable
    V decodeValue(byte @Nullable [] value) {
        return value == null ? null : values.decode(value);
    }
}
