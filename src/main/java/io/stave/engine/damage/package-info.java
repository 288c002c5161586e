/** What an open store does about the damage that it has found. A repair is in {@code io.stave.engine.repair}. */
@NullMarked
package io.stave.engine.damage;

import org.jspecify.annotations.NullMarked;
