/** Which connections the server takes, and which it closes when there is no place or no memory for all. */
@NullMarked
package io.stave.server.admission;

import org.jspecify.annotations.NullMarked;
