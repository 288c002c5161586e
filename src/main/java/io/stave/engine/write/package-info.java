/**
 * The write path for puts, deletes and batches, from the API call to the keydir.
 *
 * <p>To follow a write, read {@link io.stave.engine.write.WriteRequest} (the caller's request),
 * {@link io.stave.engine.write.WriteQueue} (group commit), {@link io.stave.engine.write.WriteGroup},
 * {@link io.stave.engine.write.GroupCommit} (append, fsync, publish) and {@link io.stave.engine.write.KeydirUpdater}.
 * {@link io.stave.engine.write.Conditions} evaluates conditional writes, {@link io.stave.engine.write.ReadSet} is the
 * condition of a transaction, and {@code io.stave.engine.log} does the I/O.
 */
@NullMarked
package io.stave.engine.write;

import org.jspecify.annotations.NullMarked;
