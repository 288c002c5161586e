/**
 * The API of Stave, an embeddable, durable key-value store. Start with {@link io.stave.Stave}.
 *
 * <p>Types are immutable unless documented otherwise. References are non-null unless annotated {@code @Nullable}, and
 * passing null elsewhere throws {@link NullPointerException}. Report and statistics records ({@link io.stave.Stats},
 * {@link io.stave.RecoveryReport}, {@link io.stave.MergePlan}, {@link io.stave.MergeReport}) gain components between
 * releases, so use their accessors and do not depend on their constructors.
 *
 * <p>References such as cite the numbered invariants in {@code docs/DURABILITY.md}.
 *
 * @since 0.1
 */
@NullMarked
package io.stave;

import org.jspecify.annotations.NullMarked;
