#!/usr/bin/env python3
"""The four clients hold writes and mirrors that their cluster then loses: by promotions with `ack = 0`, and by a restore.

After a promotion each file must become equal to the new primary. After the restore it must be refused, and unchanged.
"""

from contextlib import ExitStack

from mirroring import (
    CLIENTS,
    SYNC,
    Application,
    Balancer,
    ClientError,
    Embedded,
    Node,
    command,
    insist,
    prepare,
    run,
    seconds,
    single_node,
)

INSERT = "INSERT INTO item (v) SELECT hex(randomblob(100)) FROM generate_series(1, 50)"
ITEMS = "SELECT id, v FROM item ORDER BY id"


def write_and_compare(primary: Node, replicas: list[Embedded]) -> dict[str, float]:
    """The seconds of each client's sync."""
    rows = insist(run, primary, "", INSERT, ITEMS)
    times = {it.client: round(seconds(it.pull), 1) for it in replicas}
    assert all(it.read(ITEMS) == it.stored(ITEMS) == rows for it in replicas)
    return times


def is_refused(replica: Embedded) -> bool:
    before = replica.stored(ITEMS)
    try:
        replica.pull()
    except ClientError as error:
        return "409" in str(error) and replica.stored(ITEMS) == before
    return False


def main() -> None:
    arguments = prepare(__doc__, promotions=4)
    program, flags = arguments.program, (SYNC, "--ack=0")
    with ExitStack() as stack:
        primary = stack.enter_context(single_node(*flags, program=program))
        balancer = stack.enter_context(Balancer(primary))
        run(primary, "", "CREATE TABLE item (id INTEGER PRIMARY KEY, v TEXT UNIQUE)")
        replicas = [Embedded(stack.enter_context(Application(it)), balancer.url).open() for it in CLIENTS]
        for number in range(arguments.promotions):
            heir = Node(f"n{number}", "--role=replica", f"--primary={primary.peer_url}", *flags, program=program)
            stack.enter_context(heir).wait_ready()
            heir.kill()
            for lost in range(number):
                run(primary, "", f"CREATE TABLE lost{lost} (a)")
                write_and_compare(primary, replicas)
            write_and_compare(primary, replicas)
            primary.kill()
            heir.start()
            insist(run, heir, "", "SELECT 1")
            command(program, "promote", heir.url, "--accept-loss=any")
            primary, balancer.nodes = heir, (heir,)
            lost_rows = len(replicas[0].read(ITEMS)) - len(insist(run, primary, "", ITEMS))
            assert lost_rows > 0
            print(f"{lost_rows} rows and {number} mirrors lost; equal after", write_and_compare(primary, replicas))

        archive, data = primary.directory / "archive", primary.directory / "restored"
        command(program, "backup", primary.url, f"--to={archive}")
        write_and_compare(primary, replicas)
        primary.kill()
        command(program, "restore", str(archive), f"--data-dir={data}")
        primary = stack.enter_context(single_node(*flags, program=program, data=data))
        balancer.nodes = (primary,)
        assert all(map(is_refused, replicas))
        write_and_compare(primary, [Embedded(it.application, balancer.url).open() for it in replicas])
        print("after a restore the files are refused and unchanged, and new ones are equal")


if __name__ == "__main__":
    main()
