/** Commands that read and write entries: get, put, delete, scan, changes, export and import. */
@NullMarked
package io.stave.cli.data;

import org.jspecify.annotations.NullMarked;
