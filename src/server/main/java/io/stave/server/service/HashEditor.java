package io.stave.server.service;

import io.stave.server.service.Hash.Cursor;
import io.stave.server.service.Hash.Field;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A hash that is updated in place: the encoded original, overlaid with the fields that have changed since. */
@SuppressWarnings("ByteBufferBackingArray") // Names wrap whole arrays.
final class HashEditor implements Revision.Buffer, Hash.Lookup {

    private final Hash original;
    private final HashIndex index;

    /** New values of original fields, by the offset of the field; null for a removed field. */
    private final TreeMap<Integer, byte @Nullable []> replaced = new TreeMap<>();

    /** The fields that follow the original ones, in the order in which they were first set. */
    private final Map<ByteBuffer, byte[]> appended = new LinkedHashMap<>();

    private int length;
    private int sizeChange;

    HashEditor(Hash original) {
        this.original = original;
        this.index = new HashIndex(original);
        this.length = original.bytes().length;
    }

    @Override
    public byte @Nullable [] get(byte[] name) {
        byte[] value = appended.get(ByteBuffer.wrap(name));
        int offset = value == null ? index.find(name) : HashIndex.ABSENT;
        if (offset == HashIndex.ABSENT) {
            return value;
        }
        return replaced.containsKey(offset)
                ? replaced.get(offset)
                : original.fieldAt(offset).value();
    }

    @Override
    public int size() {
        return index.size() + sizeChange;
    }

    /** {@return the number of fields added, minus those removed} Unlike {@link #size}, this never scans the hash. */
    int sizeChange() {
        return sizeChange;
    }

    /** {@return the encoded length of a field; 0 if it is absent} */
    int lengthOf(byte[] name) {
        byte[] value = appended.get(ByteBuffer.wrap(name));
        int offset = value == null ? index.find(name) : HashIndex.ABSENT;
        if (offset != HashIndex.ABSENT) {
            if (!replaced.containsKey(offset)) {
                return original.fieldAt(offset).end() - offset;
            }
            value = replaced.get(offset);
        }
        return lengthOf(name, value);
    }

    private static int lengthOf(byte[] name, byte @Nullable [] value) {
        return value == null ? 0 : Hash.encodedLength(name) + Hash.encodedLength(value);
    }

    /** Whether the hash stays within {@link Value#CHUNK_LENGTH} if these fields are set. */
    boolean fits(List<Field> fields) {
        long upperBound = length;
        for (Field field : fields) {
            upperBound += field.bytes();
        }
        if (upperBound <= Value.CHUNK_LENGTH) {
            return true;
        }
        long exact = length;
        Set<ByteBuffer> seen = new HashSet<>();
        for (int i = fields.size() - 1; i >= 0; i--) {
            Field field = fields.get(i);
            if (seen.add(ByteBuffer.wrap(field.name()))) {
                exact += lengthOf(field.name(), field.value()) - lengthOf(field.name());
            }
        }
        return exact <= Value.CHUNK_LENGTH;
    }

    /** Sets fields; if a name occurs twice, its last value wins. */
    void set(List<Field> fields) {
        fields.forEach(field -> change(field.name(), field.value()));
    }

    void remove(List<byte[]> names) {
        names.forEach(name -> change(name, null));
    }

    private void change(byte[] name, byte @Nullable [] value) {
        ByteBuffer key = ByteBuffer.wrap(name);
        int before = lengthOf(name);
        if (before > 0 && !appended.containsKey(key)) {
            replaced.put(index.find(name), value);
        } else if (value == null) {
            appended.remove(key);
        } else {
            appended.put(key, value);
        }
        length = Math.addExact(length, lengthOf(name, value) - before);
        sizeChange += (value == null ? 0 : 1) - (before == 0 ? 0 : 1);
    }

    @Override
    public int length() {
        return length;
    }

    @Override
    public byte[] toBytes() {
        byte[] from = original.bytes();
        ByteBuffer out = ByteBuffer.allocate(length);
        int copied = 0;
        for (Map.Entry<Integer, byte @Nullable []> change : replaced.entrySet()) {
            Cursor field = original.fieldAt(change.getKey());
            byte[] value = change.getValue();
            out.put(from, copied, (value == null ? field.start() : field.nameEnd()) - copied);
            if (value != null) {
                Hash.encode(value, out);
            }
            copied = field.end();
        }
        out.put(from, copied, from.length - copied);
        appended.forEach((name, value) -> {
            Hash.encode(name.array(), out);
            Hash.encode(value, out);
        });
        return out.array();
    }
}
