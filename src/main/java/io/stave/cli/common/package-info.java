/** Code shared by the commands: common parameters, opening a store, and printing results as text or JSON. */
@NullMarked
package io.stave.cli.common;

import org.jspecify.annotations.NullMarked;
