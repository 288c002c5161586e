/** The state of an open store that the write path, maintenance and queries share. */
@NullMarked
package io.stave.engine.storage;

import org.jspecify.annotations.NullMarked;
