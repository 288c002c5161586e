/**
 * The only access to the file system: what a store needs of it, and the real implementation.
 *
 * <p>Each call documents what a crash may undo. This package does not know the meaning of the bytes. It is not affected
 * by an interrupt of the calling thread (I13), needs no JVM flag (I12), and prints no warning.
 */
@NullMarked
package io.stave.engine.io;

import org.jspecify.annotations.NullMarked;
