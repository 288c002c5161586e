/**
 * Corruption tests, both exhaustive and random. A corrupted store must never return wrong data, and must report
 * whatever it cannot read.
 *
 * <pre>
 *   StoreImageBuilder --&gt; StoreImage: files, every past state, locations of the unsealed writes
 *                      |
 *       DamageKind: corrupts a copy of the files --&gt; DamagedStore
 *                      |
 *                      v
 *   DamageChecker: opens (read-only and writable), reads, scans, merges, reopens
 *                  --&gt; ObservedState, compared with what the StoreImage allows
 *                      ^
 *   DamageCampaign: every bit flip and truncation of small images; random cases on large ones
 * </pre>
 */
@NullMarked
package io.stave.engine.damage;

import org.jspecify.annotations.NullMarked;
