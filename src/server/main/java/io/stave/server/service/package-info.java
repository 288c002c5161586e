/**
 * The interface between the protocols and the storage: {@link io.stave.server.service.KeyValueService} executes a
 * {@link io.stave.server.service.ServiceTransaction} of {@link io.stave.server.service.Command}s on keys and values.
 */
@NullMarked
package io.stave.server.service;

import org.jspecify.annotations.NullMarked;
