package io.stave.compare.application;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import org.sqlite.SQLiteConfig;

/**
 * The application on SQLite through JDBC, in WAL mode, with prepared statements, memory-mapped reads and a large cache.
 *
 * <p>SQLite allows one writer at a time, so threads share a connection under a lock instead of sleeping in the busy
 * handler. Reads use that connection too, because any other one discards its cache after each commit. Only
 * {@link #pageDuringWrites} has its own, so that it does not wait for the writers' fsyncs.
 */
final class SqliteDatabase implements Database {
    private static final int CACHE_KIB = 256 << 10;
    private static final long MMAP_BYTES = 16L << 30;

    private static final List<String> SCHEMA = List.of(
            "CREATE TABLE IF NOT EXISTS counters (id INTEGER PRIMARY KEY, value INTEGER NOT NULL)",
            "CREATE TABLE IF NOT EXISTS jobs (id INTEGER PRIMARY KEY AUTOINCREMENT, payload BLOB NOT NULL)",
            "CREATE TABLE IF NOT EXISTS orders"
                    + " (id INTEGER PRIMARY KEY, customer INTEGER NOT NULL, details BLOB NOT NULL)",
            // Every index ends with the row id, so this one is ordered by customer and id.
            "CREATE INDEX IF NOT EXISTS orders_by_customer ON orders (customer)");

    private static final String PAGE =
            "SELECT id, customer, details FROM orders WHERE customer = ? ORDER BY id DESC LIMIT " + PAGE_SIZE;

    /** The values of {@code PRAGMA synchronous}, each with the WAL length in pages that triggers a checkpoint. */
    private enum Synchronous {
        /** A short WAL is soon reused, and an fsync of overwritten blocks is cheaper than one of a growing file. */
        FULL(1_000),
        /** Only checkpoints fsync, so they should be rare. */
        NORMAL(16_000);

        private final int checkpointPages;

        Synchronous(int checkpointPages) {
            this.checkpointPages = checkpointPages;
        }
    }

    private final String url;
    private final Connection connection;
    private final PreparedStatement increment;
    private final PreparedStatement counter;
    private final PreparedStatement addJob;
    private final PreparedStatement takeJob;
    private final PreparedStatement save;
    private final PreparedStatement page;
    private final PreparedStatement count;
    private Synchronous synchronous;

    // Opened on first use, so that the measured open does not pay for a second connection.
    private Connection reader;
    private PreparedStatement readerPage;

    SqliteDatabase(Path directory) throws SQLException {
        url = "jdbc:sqlite:" + directory.resolve("application.db");
        connection = connect();
        for (String definition : SCHEMA) {
            execute(definition);
        }
        increment = connection.prepareStatement(
                "INSERT INTO counters VALUES (?, 1) ON CONFLICT (id) DO UPDATE SET value = value + 1 RETURNING value");
        counter = connection.prepareStatement("SELECT coalesce((SELECT value FROM counters WHERE id = ?), 0)");
        addJob = connection.prepareStatement("INSERT INTO jobs (payload) VALUES (?) RETURNING id");
        takeJob = connection.prepareStatement(
                "DELETE FROM jobs WHERE id = (SELECT min(id) FROM jobs) RETURNING id, payload");
        save = connection.prepareStatement("INSERT INTO orders VALUES (?, ?, ?)"
                + " ON CONFLICT (id) DO UPDATE SET customer = excluded.customer, details = excluded.details");
        page = connection.prepareStatement(PAGE);
        count = connection.prepareStatement("SELECT count(*) FROM orders");
    }

    private Connection connect() throws SQLException {
        SQLiteConfig config = new SQLiteConfig();
        config.setJournalMode(SQLiteConfig.JournalMode.WAL);
        config.setCacheSize(-CACHE_KIB);
        config.setPragma(SQLiteConfig.Pragma.MMAP_SIZE, Long.toString(MMAP_BYTES));
        // Otherwise the driver runs an extra query after each insert.
        config.setGetGeneratedKeys(false);
        return config.createConnection(url);
    }

    @Override
    public synchronized long increment(long id) throws SQLException {
        use(Synchronous.FULL);
        increment.setLong(1, id);
        return queryLong(increment);
    }

    @Override
    public synchronized long counter(long id) throws SQLException {
        counter.setLong(1, id);
        return queryLong(counter);
    }

    @Override
    public synchronized long addJob(byte[] payload) throws SQLException {
        use(Synchronous.FULL);
        addJob.setBytes(1, payload);
        return queryLong(addJob);
    }

    @Override
    public synchronized Job takeJob() throws SQLException {
        use(Synchronous.FULL);
        List<Job> taken = query(takeJob, row -> new Job(row.getLong(1), row.getBytes(2)));
        return taken.isEmpty() ? null : taken.get(0);
    }

    @Override
    public synchronized void save(List<Order> orders) throws SQLException {
        use(Synchronous.NORMAL);
        // A single statement is atomic without BEGIN and COMMIT.
        connection.setAutoCommit(orders.size() == 1);
        for (Order order : orders) {
            save.setLong(1, order.id());
            save.setLong(2, order.customer());
            save.setBytes(3, order.details());
            save.executeUpdate();
        }
        connection.setAutoCommit(true); // commits
    }

    @Override
    public synchronized List<Order> page(long customer) throws SQLException {
        return queryPage(page, customer);
    }

    @Override
    public List<Order> pageDuringWrites(long customer) throws SQLException {
        if (reader == null) {
            reader = connect();
            readerPage = reader.prepareStatement(PAGE);
        }
        return queryPage(readerPage, customer);
    }

    @Override
    public synchronized long countOrders() throws SQLException {
        return queryLong(count);
    }

    @Override
    public synchronized void deleteOrders() throws SQLException {
        use(Synchronous.FULL);
        execute("DELETE FROM orders");
    }

    @Override
    public synchronized void close() throws SQLException {
        try (connection) {
            if (reader != null) {
                reader.close();
            }
        }
    }

    /** Returns the value of a pragma on the shared connection. SQLite silently ignores settings that it rejects. */
    synchronized String pragma(String name) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement("PRAGMA " + name)) {
            return query(statement, row -> row.getString(1)).get(0);
        }
    }

    private void use(Synchronous level) throws SQLException {
        if (synchronous != level) {
            execute("PRAGMA synchronous = " + level);
            execute("PRAGMA wal_autocheckpoint = " + level.checkpointPages);
            synchronous = level;
        }
    }

    private void execute(String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    private static List<Order> queryPage(PreparedStatement statement, long customer) throws SQLException {
        statement.setLong(1, customer);
        return query(statement, row -> new Order(row.getLong(1), row.getLong(2), row.getBytes(3)));
    }

    private static long queryLong(PreparedStatement statement) throws SQLException {
        return query(statement, row -> row.getLong(1)).get(0);
    }

    private interface RowMapper<T> {
        T map(ResultSet row) throws SQLException;
    }

    /** Reads to the end of the result, which is where a statement with RETURNING commits. */
    private static <T> List<T> query(PreparedStatement statement, RowMapper<T> mapper) throws SQLException {
        List<T> results = new ArrayList<>();
        try (ResultSet rows = statement.executeQuery()) {
            while (rows.next()) {
                results.add(mapper.map(rows));
            }
        }
        return results;
    }
}
