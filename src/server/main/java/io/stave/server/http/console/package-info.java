/** The web console, which shows the server's status and data. */
@NullMarked
package io.stave.server.http.console;

import org.jspecify.annotations.NullMarked;
