/** The MANIFEST: the list of everything that exists in a store, and how it is replaced in one step. */
@NullMarked
package io.stave.engine.format.manifest;

import org.jspecify.annotations.NullMarked;
