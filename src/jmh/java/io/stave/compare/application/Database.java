package io.stave.compare.application;

import java.sql.SQLException;
import java.util.List;

/** An application's data access layer, implemented once per store. Methods are thread-safe unless stated otherwise. */
interface Database extends AutoCloseable {
    int PAGE_SIZE = 10;

    /** Durably adds one to a counter, which starts at 0, and returns the new value. */
    long increment(long counter) throws SQLException;

    /** Returns the value of a counter. */
    long counter(long counter) throws SQLException;

    /** Durably appends a job, and returns its id, which is higher than all earlier ones. */
    long addJob(byte[] payload) throws SQLException;

    /** Durably removes the oldest job and returns it, or returns null if there is none. */
    Job takeJob() throws SQLException;

    /** Inserts or replaces orders and their index entries in one transaction, without waiting for an fsync. */
    void save(List<Order> orders) throws SQLException;

    /** Returns a customer's newest {@value #PAGE_SIZE} orders at one point in time, newest first. */
    List<Order> page(long customer) throws SQLException;

    /** Like {@link #page}, but does not wait for writers. Only one thread may call it at a time. */
    default List<Order> pageDuringWrites(long customer) throws SQLException {
        return page(customer);
    }

    /** Returns the same database, on which {@link #increment} and {@link #save} call begin and commit themselves. */
    default Database withHandles() {
        return this;
    }

    long countOrders() throws SQLException;

    /** Deletes all orders and their index entries, durably and atomically. */
    void deleteOrders() throws SQLException;

    @Override
    void close() throws SQLException;

    /** An entry of the queue. */
    record Job(long id, byte[] payload) {}
}
