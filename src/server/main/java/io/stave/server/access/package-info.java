/** Access control: tokens, their permissions, and their replication in a cluster. */
@NullMarked
package io.stave.server.access;

import org.jspecify.annotations.NullMarked;
