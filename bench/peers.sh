#!/usr/bin/env bash
# Writes, reads on a replica and lag of replicated databases of others, interleaved on this machine. Writes bench/PEERS.md.
# Each lane acknowledges a row when two machines would have it on their disks. Wants what Debian calls
# postgresql and go-dqlite, and root, because PostgreSQL runs as its own user. hiqlite is built here, once.
# Usage: bench/peers.sh TARGET, the folder with the built tidegate and tidegate-bench.
set -euo pipefail
target=$(realpath "${1:?the folder with tidegate and tidegate-bench}")
cd "$(dirname "$0")"
rounds=${ROUNDS:-3} seconds=${SECONDS_EACH:-3}
postgres=$(echo /usr/lib/postgresql/*/bin)
work=$(mktemp -d)
chmod 755 "$work"
started=()

finish() {
    ((${#started[@]} == 0)) || kill "${started[@]}" 2>/dev/null || true
    for data in "$work"/postgres/*/; do
        as_postgres pg_ctl -D "$data" -m immediate stop >/dev/null 2>&1 || true
    done
    wait
    rm -rf "$work"
}
trap finish EXIT

free_port() {
    ../e2e/harness/ports.py
}

as_postgres() {
    (cd "$work" && runuser -u postgres -- "$postgres/$1" "${@:2}")
}

# serve ID ROLE CLIENT PEER HEALTH …
serve() {
    "$target/tidegate" serve --node-id "$1" --role "$2" --data-dir "$work/$1" --client-addr "127.0.0.1:$3" \
        --peer-addr "127.0.0.1:$4" --health-addr "127.0.0.1:$5" "${@:6}" >"$work/$1.log" 2>&1 &
    started+=($!)
    until curl -sf "127.0.0.1:$5/readyz" >/dev/null; do sleep 0.1; done
}

start_tidegate() {
    local peer
    door=$(free_port) replica=$(free_port) peer=$(free_port)
    serve n1 primary "$door" "$peer" "$(free_port)" --ack 1
    serve n2 replica "$replica" "$(free_port)" "$(free_port)" --primary "http://127.0.0.1:$peer"
    "$target/tidegate-bench" prepare --port "$door"
}

# load PORT SHAPE CLIENTS
load() {
    "$target/tidegate-bench" run --port "$1" --shape "$2" --clients "$3" --seconds "$seconds" --run $((round * 100 + $3)) |
        python3 -c 'import json, sys; r = json.load(sys.stdin); assert not r["errors"], r; print(round(r["rate"]))'
}

# Each lane prints a line for each of its figures.
tidegate_figures() {
    for count in "${clients[@]}"; do echo "writes-$count $(load "$door" insert "$count")"; done
    echo "reads $(load "$replica" read 16)"
    "$target/tidegate-bench" lag --primary "$door" --replica "$replica" --seconds 1 |
        python3 -c 'import json, sys; print("lag %.2f" % (json.load(sys.stdin)["acknowledged_to_applied"]["p50_us"] / 1e3))'
}

start_postgres() {
    install -d -o postgres "$work/postgres"
    port=$(free_port)
    local options="-c listen_addresses=127.0.0.1 -c unix_socket_directories=$work/postgres"
    standby=$(free_port)
    as_postgres initdb -A trust -D "$work/postgres/one" >"$work/initdb.log"
    as_postgres pg_ctl -w -D "$work/postgres/one" -l "$work/postgres/one.log" -o "$options -p $port" start >/dev/null
    as_postgres pg_basebackup -h 127.0.0.1 -p "$port" -R -D "$work/postgres/two"
    as_postgres pg_ctl -w -D "$work/postgres/two" -l "$work/postgres/two.log" -o "$options -p $standby" start >/dev/null
    ask() { as_postgres psql -h 127.0.0.1 -p "$port" -qAt -c "$1" postgres; }
    ask "ALTER SYSTEM SET synchronous_standby_names = '*'"
    ask "SELECT pg_reload_conf()" >/dev/null
    until [[ $(ask "SELECT sync_state FROM pg_stat_replication") == sync ]]; do sleep 0.1; done
    ask "CREATE TABLE rows (id bigserial PRIMARY KEY, run int, name text, score float8, body text)"
    echo "INSERT INTO rows (run, name, score, body) VALUES (1, 'item-1', 0.25, repeat('0123456789abcdef', 7));" \
        >"$work/insert.sql"
    ask "INSERT INTO rows (run, name, score, body) SELECT 0, 'item-1', 0.25, repeat('0123456789abcdef', 7) FROM generate_series(1, 10000)"
    printf '%s\n' '\set id random(1, 10000)' 'SELECT id, name, score, body FROM rows WHERE id = :id \gset' >"$work/read.sql"
}

# pgbench PORT SHAPE CLIENTS
pgbench() {
    as_postgres pgbench -h 127.0.0.1 -p "$1" -n -M prepared -f "$work/$2.sql" -c "$3" -j 2 -T "$seconds" postgres \
        2>/dev/null | sed -n 's/^tps = \([0-9]*\).*/\1/p'
}

postgres_figures() {
    for count in "${clients[@]}"; do echo "writes-$count $(pgbench "$port" insert "$count")"; done
    echo "reads $(pgbench "$standby" read 16)"
    for _ in {1..21}; do
        ask "$(<"$work/insert.sql")"
        ask "SELECT round(1000 * extract(epoch FROM replay_lag - flush_lag), 2) FROM pg_stat_replication"
    done >"$work/lags"
    echo "lag $(median "$work/lags")"
}

hiqlite_figures() {
    "$target/hiqlite/x86_64-unknown-linux-gnu/release/hiqlite-lane" "$work/hiqlite-$round" "$seconds"
}

# Each run is a cluster of its own: that is how its benchmark works.
dqlite_rate() {
    local at=() nodes=() node
    for node in 1 2 3; do at+=("127.0.0.1:$(free_port)"); done
    rm -rf "$work/dqlite"
    for node in 2 3; do
        dqlite-benchmark --db "${at[node - 1]}" --join "${at[0]}" --dir "$work/dqlite/$node" >/dev/null 2>&1 &
        nodes+=($!)
    done
    dqlite-benchmark --db "${at[0]}" --driver --cluster "$(IFS=,; echo "${at[*]}")" --dir "$work/dqlite/1" \
        --workers "$1" --duration "$seconds" --value-size 170 >"$work/dqlite.log" 2>&1 || true
    kill "${nodes[@]}" 2>/dev/null || true
    wait "${nodes[@]}" 2>/dev/null || true
    # Its workers do not try again when another one writes; only what was stored counts.
    cat "$work"/dqlite/1/*/results/*-exec-* | awk -v seconds="$seconds" '$1 == "n" { n += $2 } END { printf "%d\n", n / seconds }'
}

dqlite_figures() {
    for count in "${clients[@]}"; do echo "writes-$count $(dqlite_rate "$count")"; done
}

median() {
    [[ ! -f $1 ]] || sort -n "$1" | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'
}

# row FIGURE TITLE
row() {
    printf '| %s |' "$2"
    for lane in "${lanes[@]}"; do printf ' %s |' "$(median "$work/$lane.$1")"; done
    echo
}

lanes=(tidegate postgres hiqlite dqlite) clients=(1 16 64)
cargo build --locked --release --manifest-path hiqlite/Cargo.toml --target-dir "$target/hiqlite"
start_tidegate
start_postgres
for ((round = 0; round < rounds; round++)); do
    for lane in "${lanes[@]}"; do
        "${lane}_figures" | while read -r figure value; do
            echo "${value:?$lane has no figure for $figure}" >>"$work/$lane.$figure"
            echo "$lane, $figure: $value" >&2
        done
    done
done

cat >PEERS.md <<END
# Comparison with other replicated databases

Written by \`bench/peers.sh\`: rows of some 200 bytes, the median of $rounds interleaved rounds on one machine with $(nproc) cores
($(sed -n '/^model name/{s/.*: //p;q}' /proc/cpuinfo)), whose disk all copies share. A row is acknowledged when a second copy has it on disk.

| | Tidegate, \`--ack 1\` | PostgreSQL, a synchronous standby | hiqlite, three nodes | dqlite, three nodes |
|---|--:|--:|--:|--:|
$(for count in "${clients[@]}"; do row "writes-$count" "INSERTs/s, $count at a time"; done)
$(row reads "SELECTs/s by key on a replica, 16 at a time")
$(row lag "from acknowledgement until a replica shows the row, ms")

- hiqlite runs with \`LogSync::Immediate\`. It is a library: its clients cross no socket.
- PostgreSQL's delay is its own \`replay_lag - flush_lag\`. The others include the read that sees the row.
- dqlite's benchmark queries only its leader.
END
