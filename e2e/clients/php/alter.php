<?php
// Tables that are changed keep their rows, their keys and their numbers.
require __DIR__ . '/common.php';
mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);

$db = connection();
/** How many rows a server copies for these is its own affair. */
$alter = fn(string ...$statements) => array_map([$db, 'query'], $statements);

echo "only the words of a definition change\n";
$alter(
    'CREATE TABLE shelf (id INT AUTO_INCREMENT PRIMARY KEY, a VARCHAR(2), b VARCHAR(2))',
    'ALTER TABLE shelf MODIFY a VARCHAR(20)',
    'ALTER TABLE shelf MODIFY b VARCHAR(20)',
);
run($db, ["INSERT INTO shelf (a, b) VALUES ('longer', 'longer'), ('a', 'b')"]);

echo "what foreign keys lead to is renamed, and their table is rebuilt\n";
$alter(
    'CREATE TABLE book (id INT PRIMARY KEY, place INT, sequel INT, n INT,
        CONSTRAINT stands FOREIGN KEY (place) REFERENCES shelf (id) ON DELETE CASCADE,
        CONSTRAINT leads FOREIGN KEY (sequel) REFERENCES book (id) ON DELETE SET NULL)',
    'INSERT INTO book VALUES (1, 1, NULL, 1), (2, 2, 1, 2)',
    'RENAME TABLE shelf TO rack, book TO tome',
    'ALTER TABLE rack RENAME COLUMN id TO nr',
    'ALTER TABLE tome MODIFY n VARCHAR(9)',
);
run($db, [
    'TRUNCATE rack',
    'ALTER TABLE rack DROP nr',
    'INSERT INTO tome VALUES (3, 9, NULL, 3)',
    'DELETE FROM rack WHERE nr = 1',
    'SELECT * FROM tome',
]);

echo "an empty table is rebuilt\n";
$alter('ALTER TABLE tome DROP FOREIGN KEY stands', 'DELETE FROM rack', 'ALTER TABLE rack MODIFY a INT');
run($db, ['INSERT INTO rack (a) VALUES (1)', 'SELECT * FROM tome', 'TRUNCATE tome']);
$alter('DROP TABLE tome, rack');

echo "what is committed without a COMMIT\n";
$alter(
    'CREATE TABLE kept (a INT, UNIQUE once (a))',
    'CREATE TABLE refers (a INT, FOREIGN KEY (a) REFERENCES kept (a))',
);
foreach (['DROP TABLE IF EXISTS nothing', 'DROP INDEX once ON kept', 'DROP TEMPORARY TABLE IF EXISTS nothing'] as $n => $sql) {
    run($db, ['BEGIN', "INSERT INTO kept VALUES ($n)", $sql, 'ROLLBACK']);
}
$leaves = connection();
run($leaves, ['LOCK TABLES kept WRITE', 'INSERT INTO kept VALUES (7)', 'ROLLBACK', 'INSERT INTO kept VALUES (8)']);
$leaves->close();
run($db, ['LOCK TABLES kept WRITE', 'SELECT a FROM kept ORDER BY a', 'UNLOCK TABLES', 'DROP TABLE refers, kept']);
