/** The MANIFEST, which lists the segments of a store and is replaced atomically. */
@NullMarked
package io.stave.engine.format.manifest;

import org.jspecify.annotations.NullMarked;
