/** What an open store does about the damage that it has found. A repair is in {@link io.stave.engine.repair}. */
@NullMarked
package io.stave.engine.damage;

import org.jspecify.annotations.NullMarked;
