/**
 * Read-only inspection commands, which are safe to run while another process writes: hint, segment, info, stats and
 * verify.
 */
@NullMarked
package io.stave.cli.inspect;

import org.jspecify.annotations.NullMarked;
