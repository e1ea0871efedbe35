<?php
// mysqli: types of columns, another user on the same connection, what a connection forgets, several results.
require __DIR__ . '/common.php';
mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);

$login = login();
$port = (int) setting('MYSQL_PORT', '3306');
$db = new mysqli('127.0.0.1', $login[0], $login[1], $login[2], $port);
$db->set_charset('utf8mb4');

$db->query('DROP TABLE IF EXISTS things');
$db->query('CREATE TABLE things (id INT NOT NULL AUTO_INCREMENT, label VARCHAR(20) NOT NULL DEFAULT \'\', '
    . 'size DOUBLE, made DATE, data BLOB, PRIMARY KEY (id), KEY label (label)) ENGINE=InnoDB');
$db->query("INSERT INTO things (label, size, made, data) VALUES ('one', 1.5, '2024-02-03', 'a'), ('two', NULL, NULL, NULL)");
show('rows made', [$db->affected_rows, $db->insert_id]);

$all = $db->query('SELECT id, label, size, made, data FROM things ORDER BY id');
show('types', array_map(fn($field) => [$field->name, $field->type, $field->table], $all->fetch_fields()));
show('rows', $all->fetch_all(MYSQLI_ASSOC));

$statement = $db->prepare('SELECT id, label, size, made FROM things WHERE id >= ? AND label <> ? ORDER BY id');
$least = 1;
$label = 'three';
$statement->bind_param('is', $least, $label);
$statement->execute();
show('prepared rows', $statement->get_result()->fetch_all(MYSQLI_ASSOC));
$least = 2;
$statement->execute();
$statement->bind_result($id, $name, $size, $made);
$statement->fetch();
show('bound', [$id, $name, $size, $made]);
$statement->close();

$blob = $db->prepare('UPDATE things SET data = ? WHERE id = 2');
$nothing = null;
$blob->bind_param('b', $nothing);
$blob->send_long_data(0, str_repeat("\xfe", 5000));
$blob->send_long_data(0, all_bytes());
$blob->execute();
show('sent in pieces', $db->query('SELECT data FROM things WHERE id = 2')->fetch_row()[0] === str_repeat("\xfe", 5000) . all_bytes());

$db->autocommit(false);
$db->query("UPDATE things SET label = 'gone'");
$db->rollback();
$db->autocommit(true);
show('rolled back', $db->query("SELECT COUNT(*) FROM things WHERE label = 'gone'")->fetch_row());

$db->query("SET @mine = 1, SESSION sql_mode = ''");
$db->begin_transaction();
$db->query("UPDATE things SET label = 'gone'");
show('another user', $db->change_user(...$login));
show('nothing is left', $db->query('SELECT @mine, (SELECT COUNT(*) FROM things WHERE label = \'gone\') AS n')->fetch_row());
show('modes are back', strlen($db->query('SELECT @@sql_mode')->fetch_row()[0]) > 0);

$db->multi_query("SELECT 1; UPDATE things SET size = 3 WHERE id = 1; SELECT 'b', 2");
do {
    $result = $db->store_result();
    show('one of several', $result ? $result->fetch_row() : $db->affected_rows);
} while ($db->more_results() && $db->next_result());

attempt('wrong in the second', function () use ($db) {
    $db->multi_query('SELECT 1; SELEKT 2');
    $db->store_result();
    return $db->next_result();
});
show('ping', $db->query('DO 1'));

foreach ([1, 2] as $turn) {
    $kept = new mysqli('p:127.0.0.1', $login[0], $login[1], $login[2], $port);
    show("persistent, turn $turn", $kept->query('SELECT @turn')->fetch_row());
    $kept->query("SET @turn = $turn");
    $kept->close();
}
$db->query('DROP TABLE things');
