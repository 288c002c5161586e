package io.stave.engine.keydir;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/** Makes keydirs that use tables where they lie, as after a clean close. */
public final class InPlace {

    private InPlace() {}

    /**
     * The same keydir, which uses copies of the tables that are not its own.
     *
     * @param lent is shown each copy, which may be spoilt
     * @param freed is given each back
     */
    public static CompactKeydir of(
            CompactKeydir keydir, TableMemory memory, Consumer<ByteBuffer> lent, Consumer<ByteBuffer> freed) {
        CompactRestorer restorer = new CompactRestorer(memory);
        for (int i = 0; i < CompactKeydir.stripes(); i++) {
            TableImage image = keydir.part(i);
            if (restorer.usesInPlace(image)) {
                ByteBuffer bytes = ByteBuffer.allocate((int) image.bytes())
                        .put(keydir.bytes(i))
                        .clear();
                CRC32C crc = new CRC32C();
                crc.update(bytes.duplicate());
                lent.accept(bytes);
                restorer.use(i, image, bytes.asReadOnlyBuffer(), (int) crc.getValue(), () -> freed.accept(bytes));
            }
        }
        return restorer.finish();
    }
}
