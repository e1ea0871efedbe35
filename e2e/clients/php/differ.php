<?php
// Random statements on two servers, whose answers have to be the same: php differ.php SEED COUNT
//
// One server is named by MYSQL_PORT; the other, a MariaDB whose answers count, by ORACLE_PORT. The grammar leaves out
// what MariaDB is known to do otherwise than MySQL 8. Each difference is printed with its statement, and the same seed
// gives the same statements again.
require __DIR__ . '/common.php';
require __DIR__ . '/grammar.php';
mysqli_report(MYSQLI_REPORT_OFF);

/** Fills a rule in, no deeper than so many rules within each other. */
function written(string $rule, int $depth): string
{
    $forms = GRAMMAR[$rule];
    if ($depth > 0 && isset(GRAMMAR["$rule+"]) && mt_rand(0, 9) < 6) {
        $forms = GRAMMAR["$rule+"];
    }
    $form = $forms[mt_rand(0, count($forms) - 1)];
    return preg_replace_callback('/\{([a-z ]+)\}/', fn(array $found): string => written($found[1], $depth - 1), $form);
}

/** What PHP makes of a type. Where signs are mixed, MariaDB calls whole numbers a DECIMAL. */
function family(object $field): string
{
    return match (true) {
        in_array($field->type, [1, 2, 3, 8, 9, 13], true), $field->type === 246 && $field->decimals === 0 => 'whole',
        in_array($field->type, [4, 5], true) => 'double',
        $field->type === 246 => 'decimal',
        $field->type === 10 => 'date',
        $field->type === 11 => 'time',
        in_array($field->type, [7, 12], true) => 'datetime',
        default => 'text',
    };
}

/** An answer as text: types and rows, counts and the new id, or the error. */
function answer(mysqli $db, string $sql): string
{
    $result = $db->query($sql);
    if ($result === false) {
        return "error $db->errno";
    }
    if ($result === true) {
        return "changed $db->affected_rows" . (str_starts_with($sql, 'INSERT') ? ", id $db->insert_id" : '');
    }
    $types = [];
    $rows = $result->fetch_all();
    foreach ($result->fetch_fields() as $at => $field) {
        // What is always NULL has no type that matters.
        $types[] = array_filter(array_column($rows, $at), 'is_string') ? family($field) : 'any';
    }
    // The last digit of a double depends on the order in which it was summed up.
    $shown = fn(?string $value, string $type): string => $type === 'double' && $value !== null ? sprintf('%.13g', $value) : $value ?? 'NULL';
    $lines = array_map(fn(array $row): string => '  ' . implode('|', array_map($shown, $row, $types)), $rows);
    return implode("\n", [implode(',', $types), ...$lines]);
}

/** What is no difference, or one that docs/mysql.md names. */
function is_known(string $here, string $there, string $mode): bool
{
    // Where several things are wrong, each tells another one first. MariaDB does not change a table that it reads, nor
    // go below zero with an unsigned number.
    if (str_starts_with($there, 'error') && (str_starts_with($here, 'error') || in_array($there, ['error 1093', 'error 1690'], true))) {
        return true;
    }
    if ($mode === '') {
        return false;
    }
    // A value that does not fit is refused even where no row would take it.
    $refused = str_starts_with($here, 'error') && str_starts_with($there, 'changed 0');
    // A text that is no number counts as 0, and is no error.
    return $refused || (str_starts_with($here, 'changed') && $there === 'error 1292');
}

function connected(string $port): mysqli
{
    $db = connection($port);
    foreach (TABLES as $sql) {
        $db->query($sql) || exit("$sql\n$db->error\n");
    }
    return $db;
}

/** A write is rolled back, which in MariaDB leaves the counters of ids where they are: so both servers go on from here. */
function begin(mysqli $db, int $id): void
{
    $db->query('BEGIN');
    foreach (["INSERT INTO goods (id, must) VALUES ($id, '')", "INSERT INTO parts (id, good_id) VALUES ($id, $id)"] as $sql) {
        $db->query($sql) || exit("$sql\n$db->error\n");
    }
    $db->query("DELETE FROM goods WHERE id = $id");
    $db->query("DELETE FROM parts WHERE id = $id");
}

/** @return string[] what each server answers, after a write with what is in the tables */
function answers(array $servers, string $sql, int $turn): array
{
    if (str_starts_with($sql, 'SELECT')) {
        return array_map(fn(mysqli $db): string => answer($db, $sql), $servers);
    }
    return array_map(function (mysqli $db) use ($sql, $turn): string {
        begin($db, $turn * 100);
        $answer = answer($db, $sql);
        foreach (['goods', 'parts'] as $table) {
            $answer .= "\n$table " . answer($db, "SELECT * FROM $table ORDER BY id");
        }
        $db->query('ROLLBACK');
        return $answer;
    }, $servers);
}

[$seed, $count] = [(int) ($argv[1] ?? 1), (int) ($argv[2] ?? 1000)];
$servers = [connected('MYSQL_PORT'), connected('ORACLE_PORT')];
mt_srand($seed);
[$different, $known] = [0, 0];
for ($turn = 1; $turn <= $count; $turn++) {
    if ($turn % 20 === 1) {
        $mode = MODES[mt_rand(0, 1)];
        array_map(fn(mysqli $db) => $db->query("SET SESSION sql_mode = '$mode'"), $servers);
    }
    $sql = written('statement', 4);
    [$here, $there] = array_map(fn(string $answer): array => explode("\n", $answer), answers($servers, $sql, $turn));
    if ($here === $there) {
        continue;
    }
    if (is_known($here[0], $there[0], $mode)) {
        $known++;
        continue;
    }
    $different++;
    echo "$sql\n  mode '$mode'\n  here:    ", implode("\n           ", array_diff($here, $there));
    echo "\n  MariaDB: ", implode("\n           ", array_diff($there, $here)), "\n";
}
echo "seed $seed: $different of $count differ, and $known as documented\n";
exit($different > 0 ? 1 : 0);
