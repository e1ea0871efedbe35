<?php
// What ON DUPLICATE KEY UPDATE tells: 1 for a new row, 2 for a changed one, 0 for one that stays, and which id.
require __DIR__ . '/common.php';
mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);

$or = 'ON DUPLICATE KEY UPDATE n = VALUES(n)';
$db = connection();
run($db, [
    'CREATE TABLE hits (id INT AUTO_INCREMENT PRIMARY KEY, page VARCHAR(5) UNIQUE, n INT UNIQUE)',
    'CREATE TABLE sums (page VARCHAR(9) PRIMARY KEY, n INT)',
    "INSERT INTO sums VALUES ('a', 1) $or",
    "INSERT INTO hits (page, n) VALUES ('a', 1) $or",
    "INSERT INTO hits (page, n) VALUES ('b', 2), ('c', 3), ('a', 4) $or",
    "INSERT INTO hits (page, n) VALUES ('c', 5) $or",
    "INSERT INTO hits (page, n) VALUES ('c', 5) $or",
    "INSERT INTO hits (page, n) VALUES ('c', 6), ('a', 7) $or",
    "INSERT INTO hits VALUES (1, 'a', 8), (50, 'd', 9) $or",
    'SELECT LAST_INSERT_ID()',
    'BEGIN',
    "INSERT INTO sums VALUES ('a', 2) $or",
    "INSERT INTO sums VALUES ('a', 2), ('b', 1), ('b', 2) $or",
    "INSERT INTO hits (page) VALUES ('e'), ('a') ON DUPLICATE KEY UPDATE n = 9",
    "INSERT INTO hits (page) VALUES ('a') ON DUPLICATE KEY UPDATE n = 9",
    'COMMIT',
    'SELECT * FROM hits ORDER BY id',
    'SELECT * FROM sums ORDER BY page',
]);
$rows = implode(', ', array_map(fn(int $n): string => "('p$n', '$n')", range(1, 4000)));
$db->query("INSERT INTO sums VALUES $rows, ('a', '3') $or");
show('more values than one statement of the engine takes', $db->affected_rows);

echo "behind a failure, with a key that changes, and with nothing to set\n";
run($db, [
    'CREATE TABLE seen (id INT PRIMARY KEY, n INT UNIQUE, at TIMESTAMP NULL ON UPDATE CURRENT_TIMESTAMP)',
    "INSERT INTO seen (id, n) VALUES (1, 1), (2, 2), (1, 3) ON DUPLICATE KEY UPDATE n = 2",
    "INSERT INTO seen (id, n) VALUES (1, 1) $or",
    'INSERT INTO seen (id) VALUES (1), (1) ON DUPLICATE KEY UPDATE id = 5',
    'INSERT INTO seen (id) VALUES (1), (2) ON DUPLICATE KEY UPDATE id = id',
    "INSERT IGNORE INTO seen (id, n) VALUES (1, 7), (NULL, 8) $or",
    'SELECT id, n FROM seen ORDER BY id',
    'TRUNCATE hits',
    "INSERT INTO hits () VALUES () $or",
]);
$db->query('DROP TABLE hits, sums, seen');
