/** The commands that start, administer and talk to a server. */
@NullMarked
package io.stave.server.commands;

import org.jspecify.annotations.NullMarked;
