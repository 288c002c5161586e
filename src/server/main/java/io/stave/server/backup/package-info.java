/**
 * What a server adds to the library's {@link io.stave.backup.repository.Repository}: S3, shards, tokens and a schedule.
 */
@NullMarked
package io.stave.server.backup;

import org.jspecify.annotations.NullMarked;
