/** The {@code stave report} command, which renders a store's statistics as HTML. */
@NullMarked
package io.stave.cli.report;

import org.jspecify.annotations.NullMarked;
