<?php
// Temporary tables: who sees them, what they hide, and when they end.
require __DIR__ . '/common.php';
mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);

[$mine, $other] = [connection(), connection()];
run($mine, [
    'CREATE TABLE Notes (word VARCHAR(20))',
    "INSERT INTO Notes VALUES ('lasts')",
    'DROP TEMPORARY TABLE Notes',
    'DROP TEMPORARY TABLE IF EXISTS Notes',
    'CREATE TEMPORARY TABLE Notes (id INT AUTO_INCREMENT PRIMARY KEY, word VARCHAR(5) UNIQUE, n INT DEFAULT 0)',
    'CREATE TEMPORARY TABLE Notes (id INT)',
    'CREATE TEMPORARY TABLE IF NOT EXISTS Notes (id INT)',
    "INSERT INTO Notes (word) VALUES ('a'), ('b'), ('c')",
    "INSERT INTO Notes (word) VALUES ('A')",
    "INSERT INTO Notes (word) VALUES ('too long')",
    "INSERT INTO Notes (word) VALUES ('a') ON DUPLICATE KEY UPDATE n = Notes.n * 2",
    'UPDATE Notes SET n = Notes.id + 1 ORDER BY id LIMIT 2',
    'DELETE FROM Notes WHERE Notes.id = 3',
    'CREATE TEMPORARY TABLE copies LIKE Notes',
    'INSERT INTO copies SELECT * FROM Notes WHERE id = 2',
    'UPDATE Notes JOIN copies USING (id) SET Notes.n = copies.n * 10',
    'DELETE copies FROM copies JOIN Notes USING (id)',
    "SHOW TABLES LIKE '%copies'",
    "SELECT COUNT(*) FROM information_schema.columns WHERE table_name LIKE '%copies'",
]);
$mine->query('ALTER TABLE Notes MODIFY n DECIMAL(5,2), ADD KEY (n)');
$field = $mine->query('SELECT id FROM Notes')->fetch_field();
show('called', [$field->table, $field->orgtable, $mine->query('SHOW INDEX FROM Notes')->fetch_row()[0]]);
show('defined', strtok($mine->query('SHOW CREATE TABLE Notes')->fetch_row()[1], "\n"));

echo "another connection\n";
run($other, [
    'SELECT * FROM Notes',
    'SELECT * FROM copies',
    'CREATE TEMPORARY TABLE copies (own INT)',
    'CREATE TABLE copies (lasting INT)',
    'INSERT INTO copies (own) VALUES (1)',
    'DROP TABLE copies',
    'SELECT lasting FROM copies',
    'DROP TABLE copies',
]);

echo "rows are rolled back, a DROP is not and commits nothing\n";
run($mine, [
    'BEGIN',
    'DELETE FROM Notes',
    'DROP TEMPORARY TABLE copies',
    'ROLLBACK',
    'SELECT * FROM Notes ORDER BY id',
    'SELECT * FROM copies',
    'TRUNCATE Notes',
    'SELECT * FROM Notes',
]);

echo "another user\n";
$mine->change_user(...login());
run($mine, ['SELECT * FROM Notes', 'DROP TABLE Notes']);
