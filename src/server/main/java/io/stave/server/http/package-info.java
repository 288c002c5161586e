/** The HTTP and gRPC front end, which routes each request to its handler. */
@NullMarked
package io.stave.server.http;

import org.jspecify.annotations.NullMarked;
