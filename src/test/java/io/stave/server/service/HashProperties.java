package io.stave.server.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.server.service.Hash.Change;
import io.stave.server.service.Hash.Field;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** A hash beside a map that keeps the order in which its keys came. */
class HashProperties {

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Names that begin alike, are empty, or need two bytes for their length. */
    private static String name(Random random) {
        int number = random.nextInt(12);
        return number == 0 ? "" : number == 1 ? "x".repeat(300) : "name" + "é".repeat(number / 4) + number % 4;
    }

    private static Map<String, String> map(Hash hash) {
        Map<String, String> map = new LinkedHashMap<>();
        for (Hash.Cursor fields = hash.fields(); fields.next(); ) {
            assertEquals(fields.name().length, fields.nameLength());
            assertEquals(fields.value().length, fields.valueLength());
            map.put(new String(fields.name(), UTF_8), new String(fields.value(), UTF_8));
        }
        return map;
    }

    @Property
    void aHashDoesAsAMapDoes(@ForAll long seed) {
        Random random = new Random(seed);
        Map<String, String> model = new LinkedHashMap<>();
        Hash hash = Hash.of((Value) null);
        for (int step = 0; step < 100; step++) {
            int before = model.size();
            List<String> names = new ArrayList<>();
            for (int count = 1 + random.nextInt(3); count > 0; count--) {
                names.add(name(random));
            }
            Change change;
            if (random.nextInt(3) > 0) {
                List<Field> fields = new ArrayList<>();
                for (String name : names) {
                    String value = "v".repeat(random.nextInt(4) * random.nextInt(100)) + step;
                    fields.add(new Field(bytes(name), bytes(value)));
                    model.put(name, value);
                }
                change = hash.set(fields);
            } else {
                names.forEach(model::remove);
                change = hash.remove(names.stream().map(HashProperties::bytes).toList());
            }
            hash = change.hash();
            assertEquals(Math.abs(model.size() - before), change.count());
            assertEquals(List.copyOf(model.entrySet()), List.copyOf(map(hash).entrySet()), "the order is the same too");
            assertEquals(model.size(), hash.size());
            assertEquals(model.isEmpty(), hash.isEmpty());
            byte[][] found = hash.get(names.stream().map(HashProperties::bytes).toList());
            for (int i = 0; i < found.length; i++) {
                String expected = model.get(names.get(i));
                assertArrayEquals(expected == null ? null : bytes(expected), found[i]);
            }
        }
    }

    /** Somebody may choose names that make a search slow: the thread that writes must go on. */
    @Test
    void veryManyFieldsAreSetInOnePass() {
        List<Field> fields = new ArrayList<>();
        for (int i = 0; i < 100_000; i++) {
            fields.add(new Field(bytes(Integer.toString(i, 36)), new byte[0]));
        }
        Hash hash = Hash.of(fields);
        assertEquals(100_000, hash.size());
        assertEquals(0, hash.set(fields).count());
        assertEquals(
                100_000, hash.remove(fields.stream().map(Field::name).toList()).count());
    }
}
