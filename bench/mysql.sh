#!/usr/bin/env bash
# The MySQL door beside MariaDB: bench/mysql.sh FOLDER_OF_THE_BINARIES prints the table of docs/mysql.md within 90 s.
#
# One node of each, with an fsync before each commit is answered. Their data lie under TMPDIR, which should be a disk.
# Needs Debian's php-cli php-mysql mariadb-server mariadb-client wordpress wordpress-theme-twentytwentythree.
set -euo pipefail

tidegate=${1:?the folder that holds tidegate}/tidegate
scratch=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; wait; rm -rf "$scratch"' EXIT

read -r ours theirs our_site their_site client peer health <<<"$("$(dirname "$0")/../e2e/harness/ports.py" 7)"

start() {
    "$@" >>"$scratch/log" 2>&1 &
    pids+=($!)
}

# await COMMAND…: until it succeeds, for 20 s at most and while what was started last lives.
await() {
    for _ in $(seq 200); do
        kill -0 "${pids[-1]}" || break
        "$@" >/dev/null 2>&1 && return
        sleep 0.1
    done
    tail "$scratch/log" >&2
    return 1
}

# site PORT DATABASE_PORT: installs WordPress. Both sites run the same files.
site() {
    start env DATABASE_PORT="$2" php -d opcache.enable_cli=1 -d opcache.file_update_protection=0 -d sendmail_path=true \
        -S "127.0.0.1:$1" -t "$scratch/www"
    await curl --silent "http://127.0.0.1:$1/readme.html"
    curl --silent --show-error --fail --output /dev/null "http://127.0.0.1:$1/wp-admin/install.php?step=2" \
        --data 'weblog_title=Tides&user_name=admin&admin_password=bench&admin_password2=bench&admin_email=a@example.com'
}

start "$tidegate" serve --node-id bench --role primary --data-dir "$scratch/tidegate" --mysql-addr "127.0.0.1:$ours" \
    --client-addr "127.0.0.1:$client" --peer-addr "127.0.0.1:$peer" --health-addr "127.0.0.1:$health"
await "$tidegate" health "http://127.0.0.1:$health"

mariadb=(--no-defaults --user="$(id -un)" --datadir="$scratch/mariadb")
mariadb-install-db "${mariadb[@]}" --auth-root-authentication-method=normal --skip-test-db >>"$scratch/log" 2>&1
start mariadbd "${mariadb[@]}" --socket="$scratch/socket" --bind-address=127.0.0.1 --port="$theirs" --skip-name-resolve \
    --character-set-server=utf8mb4 --innodb-flush-log-at-trx-commit=1
await mariadb --no-defaults --socket="$scratch/socket" --user=root --execute="
    CREATE DATABASE tidegate; GRANT ALL ON tidegate.* TO app@'127.0.0.1' IDENTIFIED BY 'secret'"

# Debian's copy has links that lead nowhere.
cp --recursive --dereference /usr/share/wordpress "$scratch/www" 2>/dev/null || true
cat >"$scratch/www/wp-config.php" <<'PHP'
<?php
define('DB_NAME', 'tidegate');
define('DB_USER', 'app');
define('DB_PASSWORD', 'secret');
define('DB_HOST', '127.0.0.1:' . getenv('DATABASE_PORT'));
define('DB_CHARSET', 'utf8mb4');
define('DISABLE_WP_CRON', true);
// It asks nobody, not even itself: one worker would wait for its own answer.
$wp_filter['pre_http_request'][10][] = ['function' => fn() => new WP_Error('offline'), 'accepted_args' => 0];
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
PHP
site "$our_site" "$ours"
site "$their_site" "$theirs"
sync --file-system "$scratch"

php "$(dirname "$0")/mysql.php" "$ours" "$theirs" "$our_site" "$their_site"
