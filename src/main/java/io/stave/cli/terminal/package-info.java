/**
 * Terminal output: colours, bars, tables, units, sanitized text and progress. Depends on the store only for its
 * exception types.
 */
@NullMarked
package io.stave.cli.terminal;

import org.jspecify.annotations.NullMarked;
