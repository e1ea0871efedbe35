<?php
// A prepared statement whose rows wait in a cursor. MySQL 8.4 has printed cursors.expected.
require __DIR__ . '/common.php';
mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);

$login = login();
$db = new mysqli('127.0.0.1', $login[0], $login[1], $login[2], (int) setting('MYSQL_PORT', '3306'));
$db->query('DROP TABLE IF EXISTS pages');
$db->query('CREATE TABLE pages (id INT PRIMARY KEY, body MEDIUMTEXT)');
$rows = array_map(fn($id) => "($id, REPEAT('$id', " . ($id % 500 ? 300 : 90000) . '))', range(1, 2000));
$db->query('INSERT INTO pages VALUES ' . implode(', ', $rows));

$open = function (string $sql) use ($db): mysqli_stmt {
    $statement = $db->prepare($sql);
    $statement->attr_set(MYSQLI_STMT_ATTR_CURSOR_TYPE, MYSQLI_CURSOR_TYPE_READ_ONLY);
    $statement->execute();
    return $statement;
};

$none = $open('SELECT id FROM pages WHERE id < 0');
$none->bind_result($id);
show('an empty result', $none->fetch());
show('a write', $open('UPDATE pages SET body = NULL WHERE id = 2')->affected_rows);

// Without a cursor, the connection would take no other statement before the last row.
$all = $open('SELECT id, body FROM pages ORDER BY id');
$all->bind_result($id, $body);
$few = $open('SELECT id FROM pages WHERE id < 4 ORDER BY id DESC');
$few->bind_result($other);
show('two cursors', [$all->fetch(), $few->fetch(), $id, $other]);
$db->query('DELETE FROM pages WHERE id > 2');
[$count, $digest] = [1, ''];
while ($all->fetch()) {
    [$count, $digest] = [$count + 1, md5("$digest $id $body")];
}
show('the rows of the moment when it ran', [$count, $digest]);

$few->execute();
show('run again', [$few->fetch(), $other, $few->fetch(), $other, $few->fetch()]);
$all->execute();
$all->reset();
$all->close();
$db->query('DROP TABLE pages');
