/** Infrastructure for crash tests: child JVMs, scratch directories, volumes, networks and client connections. */
@org.jspecify.annotations.NullMarked
package io.stave.crash.support;
