/** Value types and helpers that the API and the engine share. Not exported, and independent of both. */
@NullMarked
package io.stave.internal;

import org.jspecify.annotations.NullMarked;
