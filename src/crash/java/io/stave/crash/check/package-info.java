/** Operation histories, and the checkers that compare them with what a store or cluster returned. */
@org.jspecify.annotations.NullMarked
package io.stave.crash.check;
