package io.stave.server.service;

import java.util.ArrayDeque;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The contents of a value after a series of partial updates, such as appends or changes to hash fields. It avoids
 * copying the whole value for each update.
 *
 * <p>A revision is logically immutable: it is its parent plus one edit. All revisions of a series share one mutable
 * buffer, which holds the revision used last. Returning to an earlier revision, as after a rollback, replays the edits.
 * A series is confined to the thread that applies commands.
 *
 * @param <B> the kind of buffer
 */
final class Revision<B extends Revision.Buffer> {

    /** The mutable contents of a value. */
    interface Buffer {

        int length();

        /** {@return the contents, in an array that later edits leave unchanged} */
        byte[] toBytes();
    }

    private static final class Series<B extends Buffer> {
        private final Supplier<B> original;
        private B buffer;

        /** The revision that the buffer holds; null while an edit is in progress, or after one has failed. */
        private @Nullable Revision<B> current;

        Series(Supplier<B> original) {
            this.original = original;
            this.buffer = original.get();
        }
    }

    private final Series<B> series;
    private final @Nullable Revision<B> parent;
    private final Consumer<B> edit;
    private final int length;

    private Revision(Series<B> series, @Nullable Revision<B> parent, Consumer<B> edit) {
        this.series = series;
        this.parent = parent;
        this.edit = edit;
        this.length = series.buffer.length();
        series.current = this;
    }

    /** Starts a series; {@code original} creates a buffer with the unedited contents each time it is called. */
    static <B extends Buffer> Revision<B> of(Supplier<B> original) {
        return new Revision<>(new Series<>(original), null, unedited -> {});
    }

    /** {@return the revision that results from an edit, which must be deterministic} */
    Revision<B> then(Consumer<B> next) {
        B buffer = buffer();
        series.current = null;
        next.accept(buffer);
        return new Revision<>(series, this, next);
    }

    /** {@return the contents, for reading until another revision of the series is used} */
    B buffer() {
        if (series.current != this) {
            ArrayDeque<Consumer<B>> edits = new ArrayDeque<>();
            for (Revision<B> at = this; at != null; at = at.parent) {
                edits.push(at.edit);
            }
            B rebuilt = series.original.get();
            edits.forEach(one -> one.accept(rebuilt));
            series.buffer = rebuilt;
            series.current = this;
        }
        return series.buffer;
    }

    int length() {
        return length;
    }

    /** Whether the first edit of the series has more than halved the value. */
    boolean isMuchShorterThanOriginal() {
        return parent != null && parent.parent == null && length < parent.length / 2;
    }
}
