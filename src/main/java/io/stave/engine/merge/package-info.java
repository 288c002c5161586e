/**
 * Merging, which other stores call compaction (I6, I7). {@link io.stave.engine.merge.BackgroundMerge} decides when to
 * merge, {@link io.stave.engine.merge.MergePicker} selects the segments, and {@link io.stave.engine.merge.Merger}
 * executes the merge at the pace of {@link io.stave.engine.disk.MergeController}. {@link io.stave.engine.merge.Sweeper}
 * removes expired keys.
 */
@NullMarked
package io.stave.engine.merge;

import org.jspecify.annotations.NullMarked;
