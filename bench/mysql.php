<?php
// The measurements of mysql.sh: php mysql.php TIDEGATE_PORT MARIADB_PORT TIDEGATE_SITE_PORT MARIADB_SITE_PORT

const ROWS = 10000;
/** A reply that waits for a delayed ACK takes 40 ms. */
const STEP_MS = 35;

function connection(int $port): mysqli
{
    return new mysqli('127.0.0.1', 'app', 'secret', 'tidegate', $port);
}

function median(array $samples): float
{
    sort($samples);
    return ($samples[intdiv(count($samples), 2)] + $samples[intdiv(count($samples) - 1, 2)]) / 2;
}

/** Samples of both servers, which take turns at going first, so that a machine's moods meet both. */
function in_turns(array $both, float $seconds, callable $sample): array
{
    $samples = [[], []];
    for ($end = microtime(true) + $seconds, $turn = 0; microtime(true) < $end; $turn++) {
        foreach ([$turn % 2, 1 - $turn % 2] as $side) {
            $samples[$side][] = $sample($both[$side]);
        }
    }
    return $samples;
}

function times_ms(array $both, float $seconds, callable $work): array
{
    return in_turns($both, $seconds, function ($server) use ($work): float {
        $start = hrtime(true);
        // Kept until the time is taken: closing a connection is no part of opening it.
        $answer = $work($server) ?: throw new RuntimeException('a wrong answer');
        return (hrtime(true) - $start) / 1e6;
    });
}

function row(string $name, array $samples, int $digits, string $unit = ''): void
{
    [$ours, $theirs] = array_map('median', $samples);
    printf("| $name | %s$unit | %s$unit | %.2f |\n", number_format($ours, $digits), number_format($theirs, $digits), $ours / $theirs);
}

function filled(int $port): mysqli
{
    $db = connection($port);
    foreach (['points', 'added'] as $table) {
        $db->query("CREATE TABLE $table (id BIGINT AUTO_INCREMENT PRIMARY KEY, n INT, body VARCHAR(100))");
    }
    $rows = array_map(fn(int $n): string => sprintf("(%d, '%0100d')", $n, $n), range(1, ROWS));
    $db->query('INSERT INTO points (n, body) VALUES ' . implode(',', $rows));
    return $db;
}

/** The rows are counted, because mariadb-slap ends well after an error. */
function inserts_per_second(int $port, int $clients, int $count): float
{
    $db = connection($port);
    $rows = fn(): int => $db->query('SELECT COUNT(*) FROM added')->fetch_row()[0];
    $before = $rows();
    $insert = escapeshellarg(sprintf("INSERT INTO added (n, body) VALUES (7, '%0100d')", 7));
    $said = shell_exec("mariadb-slap --no-defaults --host=127.0.0.1 --port=$port --user=app --password=secret "
        . "--create-schema=tidegate --no-drop --concurrency=$clients --number-of-queries=$count --query=$insert 2>&1");
    if ($rows() !== $before + $count || !preg_match('/Average number of seconds.*: ([\d.]+)/', $said, $found)) {
        throw new RuntimeException("mariadb-slap: $said");
    }
    return $count / $found[1];
}

/** Replies of one segment and of many, and several replies to one question. */
function step_row(array $dbs): void
{
    $questions = array_map(fn(int $rows): string => "SELECT * FROM points LIMIT $rows", [0, 1, 15, 150, 600, 2000]);
    $all = [[], []];
    foreach ([...$questions, 'SELECT 1; DO 2; SELECT 3'] as $sql) {
        $all = array_map('array_merge', $all, times_ms($dbs, 0.4, function (mysqli $db) use ($sql): bool {
            $db->multi_query($sql);
            do {
                $db->store_result();
            } while ($db->next_result());
            return true;
        }));
    }
    $late = fn(array $times): string => count(array_filter($times, fn(float $ms): bool => $ms > STEP_MS))
        . ' of ' . number_format(count($times));
    printf("| replies of 0 to 2,000 rows that took over %d ms | %s | %s | |\n", STEP_MS, ...array_map($late, $all));
}

[$ports, $sites] = array_chunk(array_map('intval', array_slice($argv, 1)), 2);
$dbs = array_map('filled', $ports);
$point = 'SELECT n, body FROM points WHERE id = ';
$prepared = array_map(fn(mysqli $db) => $db->prepare("$point?"), $dbs);
$by_parameter = fn(mysqli_stmt $select) => $select->execute([mt_rand(1, ROWS)]) && $select->get_result()->fetch_row();
$by_text = fn(mysqli $db) => $db->query($point . mt_rand(1, ROWS))->fetch_row();
$page = fn(int $port) => str_contains(file_get_contents("http://127.0.0.1:$port/"), 'Hello world!');

echo "| | Tidegate | MariaDB | ratio |\n|---|---|---|---|\n";
row('connect', times_ms($ports, 1, 'connection'), 3, ' ms');
row('prepared SELECT of one row', times_ms($prepared, 2, $by_parameter), 3, ' ms');
row('the same with the id in the text', times_ms($dbs, 2, $by_text), 3, ' ms');
row('front page of WordPress', times_ms($sites, 6, $page), 1, ' ms');
foreach ([1 => 400, 16 => 3200, 64 => 6400] as $clients => $count) {
    $rates = in_turns($ports, 9, fn(int $port): float => inserts_per_second($port, $clients, $count));
    row("INSERTs a second, $clients at a time", $rates, 0);
}
step_row($dbs);
