package io.stave.server.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.service.Hash.Field;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

/** Property tests that compare a hash with an insertion-ordered map. */
class HashProperties {

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Generates names that share a prefix, are empty, or need a two-byte length. */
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

    private static Hash assemble(Revision<HashEditor> revision) {
        return Hash.of(Value.updated(null, Value.Type.HASH, revision, 0));
    }

    @Property
    void hashEditsAndRollbacksMatchAnInsertionOrderedMap(@ForAll long seed) {
        Random random = new Random(seed);
        Map<String, String> model = new LinkedHashMap<>();
        Revision<HashEditor> hash = Value.hashRevision(null);
        Map<String, String> savedModel = new LinkedHashMap<>();
        Revision<HashEditor> saved = hash;
        for (int step = 0; step < 500; step++) {
            hash = change(hash, model, random);
            switch (random.nextInt(20)) {
                case 0 -> {
                    saved = hash;
                    savedModel = new LinkedHashMap<>(model);
                }
                case 1 -> {
                    hash = saved;
                    model = new LinkedHashMap<>(savedModel);
                }
                case 2, 3 -> {
                    Hash stored = assemble(hash);
                    hash = Revision.of(() -> new HashEditor(stored));
                }
                default -> {}
            }
            Hash assembled = assemble(hash);
            assertEquals(
                    List.copyOf(model.entrySet()), List.copyOf(map(assembled).entrySet()));
            assertEquals(assembled.bytes().length, hash.length());
            assertEquals(model.size(), hash.buffer().size());
            String name = name(random);
            assertArrayEquals(
                    model.containsKey(name) ? bytes(model.get(name)) : null,
                    hash.buffer().get(bytes(name)));
        }
    }

    private static Revision<HashEditor> change(Revision<HashEditor> hash, Map<String, String> model, Random random) {
        List<String> names = new ArrayList<>();
        for (int count = 1 + random.nextInt(3); count > 0; count--) {
            names.add(name(random));
        }
        if (random.nextInt(3) == 0) {
            names.forEach(model::remove);
            return hash.then(editor ->
                    editor.remove(names.stream().map(HashProperties::bytes).toList()));
        }
        List<Field> fields = new ArrayList<>();
        for (String name : names) {
            String value = "v".repeat(random.nextInt(4) * random.nextInt(100));
            fields.add(new Field(bytes(name), bytes(value)));
            model.put(name, value);
        }
        return hash.then(editor -> editor.set(fields));
    }

    @Test
    void hashSizeLimitCountsOnlyTheLastValueOfARepeatedField() {
        HashEditor hash = new HashEditor(Hash.of(List.of(new Field(bytes("a"), new byte[100]))));
        Field largest = new Field(bytes("a"), new byte[Value.CHUNK_LENGTH - 5]);
        Field tooLarge = new Field(bytes("a"), new byte[Value.CHUNK_LENGTH - 4]);
        assertTrue(hash.fits(List.of(tooLarge, largest)));
        assertFalse(hash.fits(List.of(largest, tooLarge)));
    }

    @Test
    void settingAndRemovingManyHashFieldsIsNotQuadratic() {
        List<Field> fields = new ArrayList<>();
        for (int i = 0; i < 100_000; i++) {
            fields.add(new Field(bytes(Integer.toString(i, 36)), new byte[0]));
        }
        HashEditor hash = new HashEditor(Hash.of(fields));
        hash.set(fields);
        assertEquals(100_000, hash.size());
        hash.remove(fields.stream().map(Field::name).toList());
        assertEquals(0, hash.toBytes().length);
    }
}
