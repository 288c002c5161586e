package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;

/** A key as the maps need it: in an array of its own, which is reused for other keys. Not thread-safe. */
final class MapKey {

    byte[] bytes = {};
    int length;

    MapKey set(Key key) {
        length = key.length();
        if (bytes.length < length) {
            bytes = new byte[length];
        }
        key.copyTo(bytes);
        return this;
    }
}
