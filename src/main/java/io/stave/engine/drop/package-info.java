/**
 * Finishes drops in the background. The core hides their keys at once; this package finds those keys in the hints, and
 * frees their memory and disk space. Each class uses only those after it:
 *
 * <ol>
 *   <li>{@code Purger} runs passes, in the background or for a merge.
 *   <li>A {@code Pass} takes one step for each of several purges. {@code WaitPolicy} says which ones wait for snapshots
 *       or merges, and {@code Tombstones} writes for the others.
 *   <li>{@code PurgeQueue} combines overlapping drops into purges.
 *   <li>A {@code Purge} is the progress of one walk through their ranges, and {@code Delegation} lets it skip what an
 *       older drop hides.
 *   <li>{@code HiddenKeys} are the keys of one step.
 * </ol>
 */
@NullMarked
package io.stave.engine.drop;

import org.jspecify.annotations.NullMarked;
