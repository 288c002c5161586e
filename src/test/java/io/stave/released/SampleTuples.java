package io.stave.released;

import static java.nio.charset.StandardCharsets.UTF_16BE;

import io.stave.Codec;
import io.stave.Stave;
import io.stave.TypedStave;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;

/**
 * A key space of the {@link SampleStore} with tuple keys. The value of a key is its index.
 *
 * @param keys in ascending order
 */
record SampleTuples<K>(String space, Codec<K> codec, List<K> keys) {

    record Pair<A, B>(A first, B second) {}

    record Triple<A, B, C>(A first, B second, C third) {}

    /** Returns key spaces that together have every type of component that the release supports. */
    static List<SampleTuples<?>> of(SampleStore sample) {
        List<SampleTuples<?>> spaces = new ArrayList<>();
        if (sample.since("0.5.0")) {
            spaces.addAll(List.of(strings(), numbers(), nested()));
        }
        if (sample.since("0.6.0")) {
            spaces.add(times());
        }
        return spaces;
    }

    void write(Stave store) {
        TypedStave<K, Integer> typed = store.space(space).typed(codec, Codec.INTEGER);
        for (int i = 0; i < keys.size(); i++) {
            typed.put(keys.get(i), i);
        }
    }

    private static SampleTuples<?> strings() {
        return new SampleTuples<>(
                "strings",
                pair(Codec.STRING, Codec.LONG),
                List.of(
                        new Pair<>("", Long.MIN_VALUE),
                        new Pair<>("a", -1L),
                        new Pair<>("a", 7L),
                        new Pair<>("a\0b", 0L),
                        new Pair<>("größe", Long.MAX_VALUE)));
    }

    private static SampleTuples<?> numbers() {
        return new SampleTuples<>(
                "numbers",
                triple(Codec.INTEGER, Codec.DOUBLE, Codec.UUID),
                List.of(
                        new Triple<>(Integer.MIN_VALUE, Double.NEGATIVE_INFINITY, new UUID(0, 0)),
                        new Triple<>(-1, -2.5, new UUID(1, 2)),
                        new Triple<>(-1, -0.0, new UUID(1, 2)),
                        new Triple<>(-1, 0.0, new UUID(1, 2)),
                        new Triple<>(3, 1e100, new UUID(1, -2)),
                        new Triple<>(3, 1e100, new UUID(-1, 2)),
                        new Triple<>(Integer.MAX_VALUE, Double.NaN, new UUID(-1, -1))));
    }

    /** Bytes, which the key holds in hexadecimal so that it has value equality, and a tuple with a custom codec. */
    private static SampleTuples<?> nested() {
        HexFormat hex = HexFormat.of();
        Codec<String> custom = Codec.of(text -> text.getBytes(UTF_16BE), bytes -> new String(bytes, UTF_16BE));
        Codec<Pair<String, Pair<String, Integer>>> codec = Codec.tuple(
                (bytes, inner) -> new Pair<>(hex.formatHex(bytes), inner),
                key -> hex.parseHex(key.first()),
                Codec.BYTES,
                Pair::second,
                pair(custom, Codec.INTEGER));
        return new SampleTuples<>(
                "nested",
                codec,
                List.of(
                        new Pair<>("", new Pair<>("", 0)),
                        new Pair<>("0001", new Pair<>("a", -1)),
                        new Pair<>("00ff", new Pair<>("ab", 1))));
    }

    private static SampleTuples<?> times() {
        Codec<LocalDate> date = Codec.mapped(LocalDate::ofEpochDay, LocalDate::toEpochDay, Codec.LONG);
        return new SampleTuples<>(
                "times",
                triple(Codec.INSTANT, Codec.enumByName(DayOfWeek.class), date),
                List.of(
                        new Triple<>(Instant.ofEpochSecond(-1, 999_999_999), DayOfWeek.SUNDAY, LocalDate.EPOCH),
                        new Triple<>(SampleStore.WRITTEN, DayOfWeek.FRIDAY, LocalDate.of(2026, 1, 2)),
                        new Triple<>(SampleStore.WRITTEN, DayOfWeek.MONDAY, LocalDate.of(1969, 7, 21))));
    }

    private static <A, B> Codec<Pair<A, B>> pair(Codec<A> first, Codec<B> second) {
        return Codec.tuple(Pair::new, Pair::first, first, Pair::second, second);
    }

    private static <A, B, C> Codec<Triple<A, B, C>> triple(Codec<A> first, Codec<B> second, Codec<C> third) {
        return Codec.tuple(Triple::new, Triple::first, first, Triple::second, second, Triple::third, third);
    }
}
