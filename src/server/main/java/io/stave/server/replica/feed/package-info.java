/** The change feed's positions and waiting requests, independent of where the changes come from. */
@NullMarked
package io.stave.server.replica.feed;

import org.jspecify.annotations.NullMarked;
