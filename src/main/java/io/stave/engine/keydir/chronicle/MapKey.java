package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.Key;

/** A reusable key buffer for map operations. Not thread-safe. */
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
