/** The {@code stave backup} commands, for stores and servers. */
@NullMarked
package io.stave.cli.backup;

import org.jspecify.annotations.NullMarked;
