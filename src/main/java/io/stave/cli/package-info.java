/**
 * The {@code stave} command-line tool: entry point, dispatch and exit codes. The larger commands and the terminal
 * output code are in subpackages.
 */
@NullMarked
package io.stave.cli;

import org.jspecify.annotations.NullMarked;
