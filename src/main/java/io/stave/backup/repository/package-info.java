/**
 * The format of a backup {@linkplain io.stave.backup.repository.Repository repository}, which the library, the command
 * line and the server share. Not part of the API.
 */
@NullMarked
package io.stave.backup.repository;

import org.jspecify.annotations.NullMarked;
