/** The {@code stave watch} command, which monitors a store that another process has open. */
@NullMarked
package io.stave.cli.watch;

import org.jspecify.annotations.NullMarked;
