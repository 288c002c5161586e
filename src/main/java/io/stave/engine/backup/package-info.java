/** Checkpoints, which link or copy all files of a store at one point in time, and restoring from them (I5, I7). */
@NullMarked
package io.stave.engine.backup;

import org.jspecify.annotations.NullMarked;
