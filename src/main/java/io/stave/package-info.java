/**
 * The API of Stave, an embeddable, durable key-value store. Start with {@link io.stave.Stave}.
 *
 * <table class="striped">
 *   <caption>The call for each job</caption>
 *   <tr><th>Job<th>Call
 *   <tr><td>open a store<td>{@link io.stave.Stave#open(java.nio.file.Path) Stave.open}
 *   <tr><td>a table of typed keys<td>{@link io.stave.Stave#space space}, then {@link io.stave.KeySpace#typed typed}
 *   <tr><td>read a key<td>{@link io.stave.StaveReader#get(byte[]) get}
 *   <tr><td>write a key<td>{@link io.stave.Stave#put(byte[], byte[]) put}
 *   <tr><td>stream a large value<td>{@link io.stave.Stave#openWriter(byte[]) openWriter}
 *   <tr><td>change a value<td>{@link io.stave.Stave#update(byte[], java.util.function.UnaryOperator) update}
 *   <tr><td>write several keys atomically<td>{@link io.stave.Stave#apply(Batch) apply}
 *   <tr><td>read and write several<td>{@link io.stave.Stave#transaction(java.util.function.Function) transaction},
 *       with {@link io.stave.Transaction#on(TypedStave) tx.on}
 *   <tr><td>the same, without a function<td>{@link io.stave.Stave#begin() begin}
 *   <tr><td>write if unchanged<td>{@link io.stave.Stave#compareAndSet(byte[], long, byte[]) compareAndSet}
 *   <tr><td>add to a counter<td>{@link io.stave.Stave#increment(byte[], long) increment}
 *   <tr><td>write without waiting<td>{@link io.stave.Stave#putAsync(byte[], byte[]) putAsync}
 *   <tr><td>read from another process<td>{@link io.stave.Stave#openReadOnly(java.nio.file.Path) openReadOnly}
 *   <tr><td>scan in key order<td>{@link io.stave.StaveReader#range range}, {@link io.stave.StaveReader#prefix prefix}
 *   <tr><td>read one point in time<td>{@link io.stave.Stave#snapshot snapshot}
 *   <tr><td>export everything<td>{@link io.stave.Snapshot#entriesInDiskOrder() Snapshot.entriesInDiskOrder}
 *   <tr><td>follow writes<td>{@link io.stave.StaveReader#changes changes}
 *   <tr><td>back up<td>{@link io.stave.Stave#checkpoint(java.nio.file.Path) checkpoint}
 * </table>
 *
 * <table class="striped">
 *   <caption>The ways to delete</caption>
 *   <tr><th>Call<th>Atomic<th>Cost<th>Result<th>Format
 *   <tr><td>{@link io.stave.Stave#delete(byte[]) delete}<td>yes<td>one tombstone<td>the version<td>unchanged
 *   <tr><td>{@link io.stave.Stave#dropRange(byte[], byte[], WriteOptions) dropRange}, {@code dropPrefix}, {@code drop}
 *       <td>yes<td>one record, and work in the background<td>the <b>version</b><td>needs 0.8 or later
 *   <tr><td>{@link io.stave.Stave#deleteRange(byte[], byte[], WriteOptions) deleteRange}, {@code deletePrefix}
 *       <td>only in a transaction<td>a scan, and a tombstone per key<td>the <b>number of keys</b><td>unchanged
 *   <tr><td>{@link io.stave.WriteOptions#timeToLive(java.time.Duration) timeToLive}
 *       <td>per key<td>no write<td>none<td>unchanged
 * </table>
 *
 * <p>To delete a range, drop it, unless you need the number of keys or may return to a release before 0.8.
 *
 * <p>Types are immutable unless documented otherwise. References are non-null unless annotated {@code @Nullable}, and
 * passing null elsewhere throws {@link NullPointerException}. Report and statistics records ({@link io.stave.Stats},
 * {@link io.stave.RecoveryReport}, {@link io.stave.MergePlan}, {@link io.stave.MergeReport}) gain components between
 * releases, so use their accessors and do not depend on their constructors.
 *
 * @since 0.1
 */
@NullMarked
package io.stave;

import org.jspecify.annotations.NullMarked;
