"""Returns each packet that is routed to the device `line` after so many seconds.

Some kernels lack netem, and the Rust code may not make the ioctl that creates the device.
"""

import fcntl
import os
import select
import struct
import sys
import time
from collections import deque

TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000
# The oldest packet is lost when more are under way.
PACKETS_MAX = 50_000


def main(delay: float) -> None:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"line", IFF_TUN | IFF_NO_PI))
    print("ready", flush=True)
    packets: deque[tuple[float, bytes]] = deque(maxlen=PACKETS_MAX)
    while True:
        wait = max(0.0, packets[0][0] - time.monotonic()) if packets else None
        if select.select([device], [], [], wait)[0]:
            packets.append((time.monotonic() + delay, os.read(device, 1 << 16)))
        while packets and packets[0][0] <= time.monotonic():
            os.write(device, packets.popleft()[1])


if __name__ == "__main__":
    main(float(sys.argv[1]))
