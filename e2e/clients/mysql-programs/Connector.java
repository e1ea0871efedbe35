import java.math.BigDecimal;
import java.sql.*;

/** MariaDB Connector/J, with client-side and with server-side prepared statements. */
public class Connector {
    static void expect(int wanted, ResultSet rows) throws SQLException {
        int count = 0;
        while (rows.next()) count++;
        if (count != wanted) throw new AssertionError(count + " rows instead of " + wanted);
    }

    static void steps(Connection db) throws SQLException {
        Statement plain = db.createStatement();
        plain.execute("CREATE TABLE ports (id SERIAL PRIMARY KEY, name VARCHAR(9), fee DECIMAL(6,2), seen DATETIME(3))");
        plain.execute("CREATE TABLE ships (port BIGINT UNSIGNED, FOREIGN KEY (port) REFERENCES ports (id))");
        Timestamp seen = new Timestamp(1700000000123L);
        PreparedStatement insert = db.prepareStatement("INSERT INTO ports (name, fee, seen) VALUES (?, ?, ?)", Statement.RETURN_GENERATED_KEYS);
        for (int number = 0; number < 3; number++) {
            insert.setString(1, "Kiel's " + number);
            insert.setBigDecimal(2, new BigDecimal("1.25"));
            insert.setTimestamp(3, seen);
            insert.addBatch();
        }
        insert.executeBatch();
        expect(3, insert.getGeneratedKeys());

        PreparedStatement search = db.prepareStatement("SELECT * FROM ports WHERE name LIKE ? AND seen = ?");
        search.setString(1, "kiel%");
        search.setTimestamp(2, seen);
        expect(3, search.executeQuery());
        search.setMaxRows(2);
        expect(2, search.executeQuery());

        db.setAutoCommit(false);
        Savepoint before = db.setSavepoint();
        plain.execute("DELETE FROM ports");
        db.rollback(before);
        db.setAutoCommit(true);
        expect(3, plain.executeQuery("SELECT * FROM ports"));

        plain.execute("ALTER TABLE ports ADD depth INT");
        DatabaseMetaData catalogue = db.getMetaData();
        expect(2, catalogue.getTables("tidegate", null, "%", null));
        expect(5, catalogue.getColumns("tidegate", null, "ports", "%"));
        expect(1, catalogue.getPrimaryKeys("tidegate", null, "ports"));
        expect(1, catalogue.getImportedKeys("tidegate", null, "ships"));
        expect(1, catalogue.getExportedKeys("tidegate", null, "ports"));
        expect(1, catalogue.getIndexInfo("tidegate", null, "ships", false, true));
        plain.execute("DROP TABLE ships, ports");
    }

    public static void main(String[] arguments) throws SQLException {
        String url = "jdbc:mariadb://127.0.0.1:" + System.getenv("TIDEGATE_MYSQL_PORT") + "/tidegate?useServerPrepStmts=";
        for (boolean onServer : new boolean[] {false, true}) {
            try (Connection db = DriverManager.getConnection(url + onServer, "app", "secret")) {
                steps(db);
            }
        }
        System.out.println("all steps passed");
    }
}
