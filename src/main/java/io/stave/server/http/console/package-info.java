/** A page for the browser that shows how the server is, and its data. */
@NullMarked
package io.stave.server.http.console;

import org.jspecify.annotations.NullMarked;
