package io.stave.compare.application;

import io.stave.compare.work.WrongResultException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/**
 * Loads, updates and reads orders on one thread at a time, and checks the results against a model of which customer has
 * which order. The seed is fixed, so every store loads the same data.
 */
final class Orders {
    private static final int ORDERS_PER_CUSTOMER = 20;
    private static final int ORDERS_PER_TRANSACTION = 10_000;
    private static final int VERIFIED_CUSTOMERS = 1_000;

    /** With the customer, an order has 200 bytes. */
    private static final int DETAILS_BYTES = 192;

    private final SplittableRandom random = new SplittableRandom(1);
    private final byte[] details = new byte[DETAILS_BYTES];
    private final int[] customerByOrder;
    private final int customers;

    Orders(int count) {
        customerByOrder = new int[count];
        customers = count / ORDERS_PER_CUSTOMER;
        random.nextBytes(details);
    }

    void load(Database database) throws SQLException {
        List<Order> transaction = new ArrayList<>();
        for (int id = 0; id < customerByOrder.length; id++) {
            transaction.add(withRandomCustomer(id));
            if (transaction.size() == ORDERS_PER_TRANSACTION || id == customerByOrder.length - 1) {
                database.save(transaction);
                transaction.clear();
            }
        }
    }

    /** Moves a random order to a random customer, which changes its index entry too. */
    void update(Database database) throws SQLException {
        database.save(List.of(withRandomCustomer(random.nextInt(customerByOrder.length))));
    }

    void readPage(Database database) throws SQLException {
        int customer = random.nextInt(customers);
        checkPage(customer, database.page(customer));
    }

    void readPageDuringWrites(Database database) throws SQLException {
        int customer = random.nextInt(customers);
        checkPage(customer, database.pageDuringWrites(customer));
    }

    void count(Database database) throws SQLException {
        long count = database.countOrders();
        if (count != customerByOrder.length) {
            throw new WrongResultException("counted " + count + " orders, expected " + customerByOrder.length);
        }
    }

    int customers() {
        return customers;
    }

    /** Compares the pages of a sample of customers with the model. Too slow for a timed section. */
    void verify(Database database) throws SQLException {
        List<List<Long>> expected =
                Stream.<List<Long>>generate(ArrayList::new).limit(sampleSize()).toList();
        for (int id = customerByOrder.length - 1; id >= 0; id--) {
            int customer = customerByOrder[id];
            if (customer < expected.size() && expected.get(customer).size() < Database.PAGE_SIZE) {
                expected.get(customer).add((long) id);
            }
        }
        for (int customer = 0; customer < expected.size(); customer++) {
            List<Order> page = database.page(customer);
            checkPage(customer, page);
            List<Long> ids = page.stream().map(Order::id).toList();
            if (!ids.equals(expected.get(customer))) {
                throw new WrongResultException(
                        "customer " + customer + " has orders " + ids + ", expected " + expected.get(customer));
            }
        }
    }

    void verifyDeleted(Database database) throws SQLException {
        if (database.countOrders() != 0) {
            throw new WrongResultException("orders remain after the deletion");
        }
        for (int customer = 0; customer < sampleSize(); customer++) {
            if (!database.page(customer).isEmpty()) {
                throw new WrongResultException("customer " + customer + " still has orders after the deletion");
            }
        }
    }

    private int sampleSize() {
        return Math.min(customers, VERIFIED_CUSTOMERS);
    }

    private Order withRandomCustomer(int id) {
        customerByOrder[id] = random.nextInt(customers);
        return new Order(id, customerByOrder[id], details);
    }

    /** The cheap check for timed reads, which avoids the cache misses of the model. */
    private void checkPage(int customer, List<Order> page) {
        long previous = Long.MAX_VALUE;
        for (Order order : page) {
            if (order.customer() != customer || order.id() >= previous || !Arrays.equals(order.details(), details)) {
                throw new WrongResultException("wrong order " + order.id() + " on the page of customer " + customer);
            }
            previous = order.id();
        }
    }
}
