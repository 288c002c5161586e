/**
 * Spring Boot integration: {@link io.stave.spring.StaveAutoConfiguration} provides a store bean with a health indicator
 * and metrics. Requires Spring Boot 4.0 or later, which the application must provide.
 */
@NullMarked
package io.stave.spring;

import org.jspecify.annotations.NullMarked;
