"""The rows that releases store for the tests. Each entry begins with the number of the first release that accepts it."""

SQLITE = [
    (1, "CREATE TABLE note (id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT, at REAL DEFAULT 0.5, raw BLOB)"),
    (1, "CREATE UNIQUE INDEX note_body ON note (body COLLATE NOCASE)"),
    (1, "CREATE TABLE seen (n INT REFERENCES note (id) ON DELETE CASCADE)"),
    (1, "CREATE TRIGGER noted AFTER INSERT ON note BEGIN INSERT INTO seen VALUES (new.id); END"),
    (1, "CREATE VIEW short AS SELECT id, substr(body, 1, 5) AS b FROM note"),
    (1, "INSERT INTO note (body, raw) VALUES ('Ebbe über Föhr', x'00ff'), ('it''s long', zeroblob(9000)), (NULL, x'')"),
    (1, "INSERT INTO note (body, at) VALUES " + ", ".join(f"('tide {n}', {n}.25)" for n in range(300))),
    (1, "DELETE FROM note WHERE id > 290"),
    (1, "PRAGMA user_version = 7"),
    (3, "CREATE VIRTUAL TABLE found USING fts5(body, tokenize='porter unicode61')"),
    (3, "INSERT INTO found VALUES ('the tide rises'), ('a gate closes'), ('rising water rises')"),
    (3, "CREATE TABLE line (k TEXT PRIMARY KEY, n INT, twice INT AS (n * 2) STORED) WITHOUT ROWID"),
    (3, "CREATE INDEX line_twice ON line (twice)"),
    (3, "INSERT INTO line VALUES ('a', 1), ('b', 2)"),
    (3, "CREATE TABLE spot (id INTEGER PRIMARY KEY, v F32_BLOB(2))"),
    (3, "CREATE INDEX spot_v ON spot (libsql_vector_idx(v))"),
    (3, "INSERT INTO spot VALUES (1, vector32('[1,0]')), (2, vector32('[0,1]'))"),
    (4, "CREATE TABLE cleared AS SELECT id FROM note"),
    (4, "DELETE FROM cleared"),
    # Release 0.5.0 is the last one that takes a string in double quotes by default.
    (6, 'CREATE TABLE quoted (state TEXT DEFAULT "new" CHECK (state IN ("new", "done")))'),
    (6, "CREATE TABLE quoted_log (what TEXT)"),
    (6, 'CREATE VIEW quoted_open AS SELECT count(*) AS n FROM quoted WHERE state = "new"'),
    (
        6,
        """CREATE TRIGGER quoted_added AFTER INSERT ON quoted WHEN new.state = "new"
        BEGIN INSERT INTO quoted_log VALUES ("opened"); END""",
    ),
    (6, "INSERT INTO quoted DEFAULT VALUES"),
    (6, "INSERT INTO quoted VALUES ('done')"),
]

MYSQL = [
    (
        2,
        """CREATE TABLE item (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40) NOT NULL,
        code VARBINARY(8), body BLOB, price DECIMAL(10,2), state ENUM('new','done') DEFAULT 'new', at DATETIME(3),
        day DATE, doc JSON, flag BIT(1), UNIQUE KEY name (name), KEY code (code), FULLTEXT KEY words (name))""",
    ),
    (
        2,
        """INSERT INTO item VALUES
        (1, 'Москва', 'ab', 'text', 19.99, 'done', '2024-06-01 12:00:00.123', '2024-06-01', '{"a": [1, 2]}', 1),
        (2, 'МОСКВА', x'ff00', x'00ff80', -0.5, 'new', NULL, NULL, NULL, 0)""",
    ),
    (
        3,
        """CREATE TABLE wide (id INT PRIMARY KEY, big BIGINT UNSIGNED, amount DECIMAL(40,10),
        word VARCHAR(20) COLLATE utf8mb4_swedish_ci, half INT AS (id DIV 2), KEY (word), KEY (amount))""",
    ),
    (
        3,
        """INSERT INTO wide (id, big, amount, word) VALUES (2, 0, -1, 'zink'), (3, 7, 0.5, 'ära'),
        (1, 18446744073709551615, 98765432109876543210987654321.0123456789, 'Ära')""",
    ),
    (
        5,
        """CREATE TABLE stock (id INT PRIMARY KEY, n INT CHECK (n MOD 100 <> 99), hidden INT DEFAULT 3 INVISIBLE,
        code VARCHAR(9) DEFAULT (CONCAT('k', 7)))""",
    ),
    (5, "CREATE TABLE stock_log (n INT)"),
    (5, "CREATE FUNCTION doubled(n INT) RETURNS INT DETERMINISTIC RETURN n * 2"),
    (5, "CREATE TRIGGER stocked AFTER INSERT ON stock FOR EACH ROW INSERT INTO stock_log VALUES (doubled(NEW.n))"),
    (5, "CREATE PROCEDURE restock(amount INT) INSERT INTO stock (id, n) VALUES (amount, amount)"),
    (5, "CALL restock(4)"),
    (6, "ALTER DATABASE SET time_zone = '+02:00'"),
]

# These run in order, and those of MySQL on one connection.
QUERIES = [
    (3, "hrana", "SELECT rowid FROM found WHERE found MATCH 'rise' ORDER BY rank"),
    (3, "hrana", "SELECT * FROM line WHERE twice = 4"),
    (3, "hrana", "SELECT id FROM vector_top_k('spot_v', vector32('[0,1]'), 1)"),
    (3, "mysql", "SELECT * FROM wide ORDER BY word, id"),
    (3, "mysql", "SELECT id FROM wide WHERE word = 'ÄRA' ORDER BY id"),
    (3, "mysql", "SELECT id FROM wide WHERE amount > 1"),
    (3, "mysql", "SELECT id FROM item WHERE MATCH(name) AGAINST('москва')"),
    (5, "mysql", "SELECT *, hidden, doubled(n) FROM stock"),
    (5, "mysql", "BEGIN"),
    (5, "mysql", "CALL restock(5)"),
    (5, "mysql", "SELECT n FROM stock_log ORDER BY n"),
    (5, "mysql", "SELECT code FROM stock WHERE id = 5"),
    (5, "mysql", "ROLLBACK"),
    (6, "hrana", "SELECT n FROM quoted_open"),
    (6, "mysql", "SELECT @@time_zone"),
    (6, "mysql", "BEGIN"),
    (6, "mysql", "INSERT INTO quoted () VALUES ()"),
    (6, "mysql", "SELECT state FROM quoted ORDER BY state"),
    (6, "mysql", "SELECT what FROM quoted_log"),
    (6, "mysql", "ROLLBACK"),
]

# Release 0.2.0 computes these indexes wrongly: it drops the appended NULL, and its arrow gives NULL.
WRONG_INDEXES = [
    "CREATE TABLE doc (id INTEGER PRIMARY KEY, body, longer AS (json_insert(body, '$[#]', NULL)) UNIQUE)",
    "CREATE UNIQUE INDEX second ON doc (body ->> '[1]')",
    "CREATE INDEX eights ON doc (id) WHERE body ->> '[1]' = 8",
    "INSERT INTO doc VALUES (1, '[1,8]'), (2, '[2,8]'), (3, '[3,9]')",
]
