package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.PartImage;
import java.nio.ByteBuffer;

/**
 * The description of a map, which is needed beside its bytes to use them again.
 *
 * @param layout a checksum of the layout that the library has given it
 * @param keys the number of keys
 * @param keyBytes the sum of their lengths
 * @param plan the size that it was made for
 * @param bytes the length of its memory
 */
record ShardImage(int layout, int keys, long keyBytes, Plan plan, long bytes) implements PartImage {

    /** A part without keys. */
    static final ShardImage EMPTY = new ShardImage(0, 0, 0, new Plan(0, 0), 0);

    @Override
    public void encode(ByteBuffer target) {
        target.putInt(layout).putInt(keys).putLong(keyBytes);
        target.putLong(plan.entries()).putDouble(plan.averageKey()).putLong(bytes);
    }

    static ShardImage decode(ByteBuffer source) {
        ShardImage image = new ShardImage(
                source.getInt(),
                source.getInt(),
                source.getLong(),
                new Plan(source.getLong(), source.getDouble()),
                source.getLong());
        boolean possible = image.equals(EMPTY)
                || image.keys >= 0
                        && image.keyBytes >= 0
                        && image.plan.entries() > 0
                        && image.plan.averageKey() > 0
                        && image.bytes > 0
                        && image.bytes <= Integer.MAX_VALUE;
        if (!possible) {
            throw new IllegalArgumentException("no map of a keydir is like " + image);
        }
        return image;
    }
}
