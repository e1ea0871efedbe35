<?php
// Takes turns as the clients of clients.mjs do, until its input ends: php client.php WAY
// Prints an empty line after its first turn, and at the end what came of them.

require __DIR__ . '/../php/common.php';

$kept = connection();
$ways = [
    'statement' => fn () => $kept->query('UPDATE t SET a = a + 1, b = b + 1'),
    'upsert' => fn () => $kept->query('INSERT INTO t VALUES (1, 0, 0) ON DUPLICATE KEY UPDATE a = a + 1, b = b + 1'),
    'page' => function () {
        $db = connection();
        $db->prepare('SELECT a FROM t')->execute();
        $db->autocommit(false);
        $db->query('UPDATE t SET a = a + 1');
        $db->query('UPDATE t SET b = b + 1');
        $db->commit();
    },
];
$told = ['turns' => 0, 'failures' => []];
stream_set_blocking(STDIN, false);
for ($isFirst = true; fread(STDIN, 1) === '' && !feof(STDIN); $isFirst = false) {
    try {
        $ways[$argv[1]]();
        $told['turns']++;
    } catch (mysqli_sql_exception $error) {
        $told['failures'][] = $error->getMessage();
    }
    echo $isFirst ? "\n" : '';
}
echo json_encode($told);
