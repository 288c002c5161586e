/** RESP, the Redis wire format: incremental command parsing and reply encoding. */
@NullMarked
package io.stave.server.redis.resp;

import org.jspecify.annotations.NullMarked;
