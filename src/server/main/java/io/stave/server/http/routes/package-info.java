/** Route handlers for single keys, listings, batches, changes and server status, shared by HTTP and gRPC. */
@NullMarked
package io.stave.server.http.routes;

import org.jspecify.annotations.NullMarked;
