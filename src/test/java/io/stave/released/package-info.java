/**
 * Compatibility tests against what releases have left in {@code src/test/resources/released}, and the programs with
 * which {@code src/test/released/renew} adds a release.
 */
@NullMarked
package io.stave.released;

import org.jspecify.annotations.NullMarked;
