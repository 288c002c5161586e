package io.stave.engine.keydir.chronicle;

import net.openhft.chronicle.bytes.Bytes;
import net.openhft.chronicle.hash.serialization.SizedReader;
import net.openhft.chronicle.hash.serialization.SizedWriter;
import net.openhft.chronicle.wire.WireIn;
import net.openhft.chronicle.wire.WireOut;
import org.jspecify.annotations.Nullable;

/** Serializes a {@link MapValue} as its segment, packed location and order. */
final class MapValueMarshaller implements SizedReader<MapValue>, SizedWriter<MapValue> {

    @Override
    public long size(MapValue place) {
        return MapValue.LENGTH;
    }

    @Override
    public void write(Bytes<?> out, long size, MapValue place) {
        out.writeInt(place.segment).writeLong(place.packed).writeLong(place.order);
    }

    @Override
    public MapValue read(Bytes<?> in, long size, @Nullable MapValue using) {
        MapValue place = using == null ? new MapValue() : using;
        place.set(in.readInt(), in.readLong(), in.readLong());
        return place;
    }

    /** Stateless. */
    @Override
    public void readMarshallable(WireIn wire) {}

    @Override
    public void writeMarshallable(WireOut wire) {}
}
