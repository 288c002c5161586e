/**
 * The keydir: the in-memory index from each key to the location of its latest record.
 *
 * <p>{@link io.stave.engine.keydir.CompactKeydir} stores a fingerprint instead of the key, so a slot takes 24 bytes
 * regardless of key length. {@link io.stave.engine.keydir.CompactFiller} loads it during recovery, and a
 * {@link io.stave.engine.keydir.KeydirFactory} selects the implementation. This package does no I/O and gets its memory
 * from a {@link io.stave.engine.keydir.TableMemory}.
 */
@NullMarked
package io.stave.engine.keydir;

import org.jspecify.annotations.NullMarked;
