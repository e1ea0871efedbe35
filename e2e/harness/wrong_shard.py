"""Two shards for `e2e/clients/with-pair`, until it ends this process.

Prints the URL of the primary of `s1`, which has `default`, then a replica's URL and two MySQL ports of `s2`.
"""

import signal
import sys

from .shards import shards

if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with shards(*sys.argv[1:], sizes=(3, 3)) as started:
        primary, replica = started.primary("s2"), started.replica("s2")
        print(started.primary("s1").url, replica.url, primary.mysql_port, replica.mysql_port, flush=True)
        signal.pause()
