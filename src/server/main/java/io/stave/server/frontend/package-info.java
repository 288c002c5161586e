/** What the front ends of all protocols share. */
@NullMarked
package io.stave.server.frontend;

import org.jspecify.annotations.NullMarked;
