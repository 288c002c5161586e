/** Checks that an old store costs no more than a young one; see {@code Soak}. */
@NullMarked
package io.stave.crash.soak;

import org.jspecify.annotations.NullMarked;
