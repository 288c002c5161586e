/** What all protocols ask before they carry out a request: who may do it, how often, and with how much memory. */
@NullMarked
package io.stave.server.util;

import org.jspecify.annotations.NullMarked;
