package io.stave;

import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** A cursor that converts the elements of another one. */
final class MappedCursor<F, T> implements Range.Cursor<T> {
    private final Range.Cursor<F> cursor;
    private final Function<F, T> mapElement;
    private final UnaryOperator<byte[]> mapSkippedKey;
    private final UnaryOperator<byte[]> mapSoughtKey;

    /** Leaves keys as they are. */
    MappedCursor(Range.Cursor<F> cursor, Function<F, T> mapElement) {
        this(cursor, mapElement, UnaryOperator.identity(), UnaryOperator.identity());
    }

    MappedCursor(
            Range.Cursor<F> cursor,
            Function<F, T> mapElement,
            UnaryOperator<byte[]> mapSkippedKey,
            UnaryOperator<byte[]> mapSoughtKey) {
        this.cursor = cursor;
        this.mapElement = mapElement;
        this.mapSkippedKey = mapSkippedKey;
        this.mapSoughtKey = mapSoughtKey;
    }

    @Override
    public boolean hasNext() {
        return cursor.hasNext();
    }

    @Override
    public T next() {
        return mapElement.apply(cursor.next());
    }

    @Override
    public byte @Nullable [] skipDamage() {
        byte[] skipped = cursor.skipDamage();
        return skipped == null ? null : mapSkippedKey.apply(skipped);
    }

    @Override
    public void seek(byte[] key) {
        cursor.seek(mapSoughtKey.apply(key));
    }

    @Override
    public void close() {
        cursor.close();
    }
}
