<?php
// What the scripts share. The server is named by MYSQL_PORT, MYSQL_DATABASE, MYSQL_USER, MYSQL_PASSWORD.

function setting(string $name, string $usual): string
{
    $value = getenv($name);
    return $value === false ? $usual : $value;
}

/** User, password and database. */
function login(): array
{
    return [setting('MYSQL_USER', 'app'), setting('MYSQL_PASSWORD', 'secret'), setting('MYSQL_DATABASE', 'tidegate')];
}

/** To the server whose port this setting names. */
function connection(string $port = 'MYSQL_PORT'): mysqli
{
    $db = new mysqli('127.0.0.1', ...[...login(), (int) setting($port, '3306')]);
    $db->set_charset('utf8mb4');
    return $db;
}

/** Prints a line: the name of what was tried, and what came of it. */
function show(string $name, mixed $value): void
{
    $json = json_encode($value, JSON_UNESCAPED_UNICODE | JSON_UNESCAPED_SLASHES | JSON_PRESERVE_ZERO_FRACTION);
    echo "$name: ", $json === false ? bin2hex(serialize($value)) : $json, "\n";
}

/** The same for something that may fail. Only what clients rely on is printed: number and SQLSTATE. */
function attempt(string $name, callable $try): void
{
    try {
        show($name, $try());
    } catch (PDOException $error) {
        show($name, ['error' => $error->errorInfo[1], 'state' => $error->errorInfo[0]]);
    } catch (mysqli_sql_exception $error) {
        show($name, ['error' => $error->getCode(), 'state' => $error->getSqlState()]);
    }
}

/** Prints each statement with its rows, its count and id, or its error. */
function run(mysqli $db, array $statements): void
{
    foreach ($statements as $sql) {
        attempt($sql, function () use ($db, $sql) {
            $result = $db->query($sql);
            return $result === true ? ['count' => $db->affected_rows, 'id' => $db->insert_id] : $result->fetch_all();
        });
    }
}

/** Every byte there is, and a few that escaping changes. */
function all_bytes(): string
{
    return implode('', array_map('chr', range(0, 255))) . "\\'\"\x1a\n\r\0\\";
}
