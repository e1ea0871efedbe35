<?php
// Who can log in, and with which rights. Ends with 1 where something else happened.
mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);

$failed = 0;
function expect(string $what, mixed $wanted, callable $try): void
{
    global $failed;
    try {
        $found = $try();
    } catch (PDOException | mysqli_sql_exception $error) {
        $found = (int) $error->getCode() ?: $error->errorInfo[1];
    }
    if ($found !== $wanted) {
        $failed = 1;
        echo "$what: ", json_encode($found), " instead of ", json_encode($wanted), "\n";
    }
}

function login(string $user, string $token, bool $secured = true): PDO
{
    $options = [PDO::ATTR_ERRMODE => PDO::ERRMODE_EXCEPTION];
    if ($secured) {
        $options[PDO::MYSQL_ATTR_SSL_CA] = getenv('AUTHORITY');
    }
    $dsn = 'mysql:host=127.0.0.1;port=' . getenv('TIDEGATE_MYSQL_PORT') . ';dbname=tidegate;charset=utf8mb4';
    return new PDO($dsn, $user, $token, $options);
}

[$app, $viewer] = [getenv('APP_TOKEN'), getenv('VIEWER_TOKEN')];
$count = 'SELECT COUNT(*) FROM secrets';
expect('the owner of a token', 1, function () use ($app, $count) {
    $db = login('app', $app);
    $db->exec('DROP TABLE IF EXISTS secrets');
    $db->exec('CREATE TABLE secrets (id INT PRIMARY KEY)');
    $db->exec('INSERT INTO secrets VALUES (1)');
    return (int) $db->query($count)->fetchColumn();
});
expect('a reader', 1, fn() => (int) login('viewer', $viewer)->query($count)->fetchColumn());
expect('a reader who writes', 42000, fn() => login('viewer', $viewer)->exec('INSERT INTO secrets VALUES (2)'));
expect('a wrong token', 1045, fn() => login('app', 'wrong'));
expect("another user's token", 1045, fn() => login('viewer', $app));
expect('no token', 1045, fn() => login('app', ''));
expect('no TLS', 3159, fn() => login('app', $app, false));
expect('another user on the same connection', ['viewer@127.0.0.1', 1045], function () use ($app, $viewer) {
    $db = mysqli_init();
    $db->ssl_set(null, null, getenv('AUTHORITY'), null, null);
    $port = (int) getenv('TIDEGATE_MYSQL_PORT');
    $db->real_connect('127.0.0.1', 'app', $app, 'tidegate', $port, null, MYSQLI_CLIENT_SSL);
    $db->change_user('viewer', $viewer, 'tidegate');
    $who = $db->query('SELECT CURRENT_USER()')->fetch_row()[0];
    try {
        $db->change_user('app', 'wrong', 'tidegate');
    } catch (mysqli_sql_exception $error) {
        return [$who, $error->getCode()];
    }
    return $who;
});
exit($failed);
