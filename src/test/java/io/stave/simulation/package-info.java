/**
 * One deterministic simulation of the whole store. A seed chooses the options, the keys, the calls, the faults and the
 * order in which the store's threads run.
 *
 * <pre>
 *   Scenario ──steps──▶ Operation ──▶ Writes, Views, Followers, Backups, Repairs, Promises ──▶ History
 *                                        │ calls                                      (what must be true)
 *                                        ▼
 *                                      Stave ──▶ ProcessDirectory ──▶ SimulatedDirectory
 *                                        │
 *                                        ▼
 *                                 VirtualScheduler
 * </pre>
 *
 * A new feature joins by adding an {@link io.stave.simulation.Operation}, a {@link io.stave.simulation.Check} for each
 * promise, and a {@link io.stave.simulation.Milestone} for each state that is hard to reach.
 */
package io.stave.simulation;
