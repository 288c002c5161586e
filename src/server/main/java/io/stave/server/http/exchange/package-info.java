/** Request handling shared by HTTP and gRPC: target parsing, authorization, memory accounting and responses. */
@NullMarked
package io.stave.server.http.exchange;

import org.jspecify.annotations.NullMarked;
