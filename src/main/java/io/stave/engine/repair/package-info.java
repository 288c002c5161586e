/** Offline repair: rebuilds hint files, and discards corrupt data to salvage the rest of a store. */
@NullMarked
package io.stave.engine.repair;

import org.jspecify.annotations.NullMarked;
