/**
 * Exhaustive crash tests: every disk state that a crash can leave, at every point of a script, is recovered and
 * checked.
 *
 * <pre>
 *   Workload --run once--&gt; ScriptedStore --records--&gt; StepLog
 *                            |                           |
 *                            v                           v
 *   disk operation log --&gt; Recording: what a crash may undo at each point
 *                            |
 *         CrashEnumerator: every point x StateSpace (the crash states at that point)
 *                            |
 *                            v
 *   OutcomeCache: each distinct state once --&gt; RecoveryChecker --&gt; RecoveryOutcome --&gt; Recording.check
 *                            |
 *                            v
 *   CrashCase: workload, seed, point and state, printed with the command that reproduces it
 * </pre>
 */
@NullMarked
package io.stave.engine.enumeration;

import org.jspecify.annotations.NullMarked;
