/**
 * Persistent caches backed by a store: {@link io.stave.cache.SpringCacheManager} for Spring's {@code @Cacheable}, and
 * {@link io.stave.cache.JCacheProvider} for JCache (JSR 107). They require {@code spring-context} 6.1 or later and
 * {@code javax.cache:cache-api} respectively, which the application must provide.
 *
 * <p>A cached value may disappear at any time, through expiry, the {@linkplain io.stave.cache.CacheOptions size limit},
 * or a corrupt record. Writes use {@link io.stave.Durability#OS}, so they survive a process crash, but power loss may
 * undo the latest changes, including removals. If a stale value would be harmful after that, clear the cache at
 * startup.
 *
 * <p>Keys match by {@code equals}, even across restarts, and may have any length. Strings, numbers, enums, UUIDs, the
 * common {@code java.time} values, and lists, sets, maps and Spring's {@code SimpleKey} made of those need no heap. Any
 * other key is kept on the heap as a deserialized copy. If that copy does not equal the original or has a different
 * hash code, the key is rejected with an {@link java.lang.IllegalArgumentException} that names its class. A key that is
 * itself an array of the former types matches by content.
 */
@NullMarked
package io.stave.cache;

import org.jspecify.annotations.NullMarked;
