/**
 * Key spaces of a store as caches: for Spring's {@code @Cacheable} by {@link io.stave.cache.SpringCacheManager}, for
 * JCache (JSR 107) by {@link io.stave.cache.JCacheProvider}. The one package that needs {@code spring-context}, from
 * 6.1 on, or {@code javax.cache:cache-api}; Stave brings neither along.
 *
 * <p>A cache is no store: values may go at any time, by their expiry, by the {@linkplain io.stave.cache.CacheOptions
 * limit} of the cache, or because a record is damaged. They are written with {@link io.stave.Durability#OS}, and so
 * outlive the process; but a power loss may undo the latest changes, removals among them. Where an old value would do
 * harm after one, clear the cache at the start.
 *
 * <p>Keys match when they are {@code equals}, also after a restart, and may have any length. Strings, numbers, enums,
 * UUIDs, the common {@code java.time} values, and lists, sets, maps and Spring's {@code SimpleKey} made of those need
 * no heap. Any other key is kept on the heap as a deserialized copy. If that copy does not equal the original or has
 * another hash code, the key is rejected with an {@link java.lang.IllegalArgumentException} that names its class. An
 * array of the former types that is the whole key matches by content.
 */
@NullMarked
package io.stave.cache;

import org.jspecify.annotations.NullMarked;
