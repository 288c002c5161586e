/** Keeps the keydir image up to date in the background. */
@NullMarked
package io.stave.engine.image;

import org.jspecify.annotations.NullMarked;
