/**
 * What every protocol speaks to, and nothing of how it is done: {@link io.stave.server.service.KeyValueService} carries
 * out a {@link io.stave.server.service.Transaction} of {@link io.stave.server.service.Command}s on keys and values.
 */
@NullMarked
package io.stave.server.service;

import org.jspecify.annotations.NullMarked;
