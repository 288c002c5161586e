/**
 * The file system layer: the interfaces through which a store does all of its I/O, and their real implementation.
 *
 * <p>Each operation documents what a crash may undo. This package knows nothing about record formats. It is unaffected
 * by interrupts (I13), needs no JVM flags (I12), and prints no warnings.
 */
@NullMarked
package io.stave.engine.io;

import org.jspecify.annotations.NullMarked;
