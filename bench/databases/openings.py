"""Opens and closes a trio's databases many times. Prints a JSON line at each tenth, when all are closed."""

import argparse
import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from hosting import (
    READ,
    WRITE,
    Hosting,
    footprint,
    hosting,
    insist,
    names,
    run,
    seconds,
)

OPEN_MAX = 8
CLIENTS = 4
# Each client goes round its own databases. They are more than may be open, so each request opens one.
EACH = 2 * OPEN_MAX + 1


def files(directory: Path) -> dict[str, float]:
    sizes = [path.stat().st_size for path in directory.rglob("*") if path.is_file()]
    return {"files": len(sizes), "files_mib": round(sum(sizes) / 2**20, 2)}


def open_many(trio: Hosting, rounds: range, write_every: int) -> None:
    primary = trio.roles()[0]

    def visit(client: int) -> None:
        for number in rounds:
            writes = write_every and number % write_every == 0
            insist(run, primary, f"d{client * EACH + number % EACH}", WRITE if writes else READ)

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(visit, range(CLIENTS)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--openings", type=int, default=100_000)
    parser.add_argument("--write-every", type=int, default=10, help="a write opens it on the replicas too; 0 for none")
    options = parser.parse_args()
    rounds = max(1, options.openings // (10 * CLIENTS))
    with hosting(options.program, f"--databases-open-max={OPEN_MAX}", "--databases-idle=1s") as trio:
        trio.create(names(0, CLIENTS * EACH), CLIENTS)
        for done in range(0, 11 * rounds, rounds):
            took = seconds(open_many, trio, range(max(0, done - rounds), done), options.write_every)
            trio.wait_closed()
            nodes = zip(("primary", "replica"), trio.roles(), strict=False)
            usage = {role: footprint(node) | insist(files, node.data / "databases") for role, node in nodes}
            print(json.dumps({"openings": done * CLIENTS, "seconds": round(took, 1), **usage}), flush=True)
        trio.wait_well()[0].converge()


if __name__ == "__main__":
    main()
