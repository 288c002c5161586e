/**
 * The changes of a store, for those who follow it: finds the records behind a version, in the order of their versions.
 */
@NullMarked
package io.stave.engine.changes;

import org.jspecify.annotations.NullMarked;
