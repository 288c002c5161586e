/**
 * The checks that every protocol applies before executing a request: access control, rate limits and the memory budget.
 */
@NullMarked
package io.stave.server.util;

import org.jspecify.annotations.NullMarked;
