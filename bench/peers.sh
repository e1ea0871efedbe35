#!/usr/bin/env bash
# Writes, reads on a replica and lag beside hiqlite and dqlite, interleaved. Writes the last section of bench/PEERS.md.
# Each lane acknowledges a row when two machines would have it on their disks. Needs Debian's go-dqlite; hiqlite is built here.
# Usage: bench/peers.sh TARGET BUILD: the folder with the built tidegate and tidegate-bench, and their commit and kind.
set -euo pipefail
target=$(realpath "${1:?the folder with tidegate and tidegate-bench}")
build=${2:?the commit and kind of the build}
cd "$(dirname "$0")"
rounds=${ROUNDS:-3} seconds=${SECONDS_EACH:-3}
work=$(mktemp -d)
started=()

finish() {
    ((${#started[@]} == 0)) || kill "${started[@]}" 2>/dev/null || true
    wait
    rm -rf "$work"
}
trap finish EXIT

free_port() {
    ../e2e/harness/ports.py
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

hiqlite_figures() {
    "$target/hiqlite/$(uname -m)-unknown-linux-gnu/release/hiqlite-lane" "$work/hiqlite-$round" "$seconds"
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

lanes=(tidegate hiqlite dqlite) clients=(1 16 64)
cargo build --locked --release --manifest-path hiqlite/Cargo.toml --target-dir "$target/hiqlite"
start_tidegate
for ((round = 0; round < rounds; round++)); do
    for lane in "${lanes[@]}"; do
        "${lane}_figures" | while read -r figure value; do
            echo "${value:?$lane has no figure for $figure}" >>"$work/$lane.$figure"
            echo "$lane, $figure: $value" >&2
        done
    done
done

sed -i '/^## hiqlite and dqlite$/,$d' PEERS.md
cat >>PEERS.md <<END
## hiqlite and dqlite

Build: $build. Medians of $rounds alternating rounds.
Written by \`bench/peers.sh\`. Each of Tidegate's clients has its own range of keys.

| | Tidegate, \`--ack 1\` | hiqlite, three nodes | dqlite, three nodes |
|---|--:|--:|--:|
$(for count in "${clients[@]}"; do row "writes-$count" "INSERTs/s, $count at a time"; done)
$(row reads "SELECTs/s by key on a replica, 16 at a time")
$(row lag "from acknowledgement until a replica shows the row, ms")

- hiqlite runs with \`LogSync::Immediate\`. It is a library: its clients cross no socket.
- The delays include the read that sees the row.
- dqlite's benchmark queries only its leader.
END
