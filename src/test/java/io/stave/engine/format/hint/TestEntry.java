package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordKind;
import java.nio.ByteBuffer;

/** An entry with arbitrary, possibly invalid fields. */
public record TestEntry(
        RecordKind kind,
        int flags,
        long sequence,
        long offset,
        int length,
        long expiry,
        ByteBuffer buffer,
        int keyPosition,
        int keyLength)
        implements KeyEntry {}
