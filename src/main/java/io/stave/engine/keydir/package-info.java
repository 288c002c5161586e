/**
 * The keydir: which record, in which segment, holds the newest value of each key.
 *
 * <p>{@link io.stave.engine.keydir.CompactKeydir} keeps 24 bytes a key, whatever the key's length: a fingerprint of the
 * key instead of the key. {@link io.stave.engine.keydir.CompactFiller} fills one while a store is recovered. A
 * {@link io.stave.engine.keydir.KeydirMaker} stands for one kind of keydir. This package knows nothing of files: memory
 * comes from a {@link io.stave.engine.keydir.TableMemory}.
 */
@NullMarked
package io.stave.engine.keydir;

import org.jspecify.annotations.NullMarked;
