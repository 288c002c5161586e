/** What the server needs from a store beyond the public API. */
@NullMarked
package io.stave.engine.spi;

import org.jspecify.annotations.NullMarked;
