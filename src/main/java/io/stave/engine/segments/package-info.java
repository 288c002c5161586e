/**
 * The live state of a store: its segments and blobs, the MANIFEST that lists them, and the reclamation of replaced
 * files once their readers are done.
 */
@NullMarked
package io.stave.engine.segments;

import org.jspecify.annotations.NullMarked;
