/**
 * A server on its own: {@link io.stave.server.replica.local.LocalStore} is the service, and its store the log. It also
 * tells clients of the latest changes.
 */
@NullMarked
package io.stave.server.replica.local;

import org.jspecify.annotations.NullMarked;
