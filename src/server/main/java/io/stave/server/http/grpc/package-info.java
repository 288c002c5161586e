/** The gRPC front end: the key-value service, health checks and server reflection. */
@NullMarked
package io.stave.server.http.grpc;

import org.jspecify.annotations.NullMarked;
