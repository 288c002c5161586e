/**
 * Changes on their way to those who wait for them: who has come how far, and who is to hear of what. Knows nothing of
 * where they come from.
 */
@NullMarked
package io.stave.server.replica.feed;

import org.jspecify.annotations.NullMarked;
