/** Maintenance commands: merge, hint rebuild, repair, checkpoint and restore. */
@NullMarked
package io.stave.cli.commands;

import org.jspecify.annotations.NullMarked;
