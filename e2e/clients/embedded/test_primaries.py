"""Changes of the primary, in a managed cluster with `ack = 1`."""

from balancer import Balancer
from embedding import TURSO, ClientError
from harness.proxies import PROXIES, Proxy
from harness.servers import Node, managed_cluster
from harness.waiting import wait_for
from syncing import SyncCase, new_note, order


def find_primary(nodes):
    """Moves it to the front, once all of these nodes are in sync."""

    def settled(node):
        members = (node.status().get("control") or {}).get("members", [])
        in_sync = {it["node"] for it in members if it["in_sync"] and it["votes"]}
        return node.is_primary() and in_sync >= {it.name for it in nodes} and all(map(Node.is_ready, nodes))

    primary = wait_for("a primary", lambda: next(filter(settled, nodes), None), pause=0.1)
    nodes.sort(key=lambda node: node is not primary)
    return nodes


class Primaries(SyncCase):
    @classmethod
    def start_nodes(cls):
        return find_primary(cls.enterClassContext(managed_cluster("--lease=4s")))

    def setUp(self):
        find_primary(self.nodes)
        super().setUp()

    def fail_over(self):
        lost = self.nodes.pop(0)
        lost.kill()
        find_primary(self.nodes)
        self.addCleanup(self.nodes.append, lost)
        self.addCleanup(lost.start)

    def test_unsent_writes_outlast_a_switchover(self):
        replicas = [replica.write(new_note()).push().write(new_note()) for replica in self.synced()]
        order(self.nodes[0], "switchover", f"--to={self.nodes[1].name}")
        find_primary(self.nodes)
        self.assert_written_once(7)
        for replica in replicas:
            replica.pull().write(new_note()).push()
        self.assert_written_once(13)
        self.assert_equal_after_pull(replicas)

    def test_replicas_sync_through_each_proxy_across_a_failover(self):
        urls = [self.enterContext(Proxy(name, self.nodes)).url for name in PROXIES]
        replicas = [it.write(new_note(), new_note()).push() for url in urls for it in self.synced(url=url)]
        self.assert_written_once(17)
        for replica in replicas:
            replica.pull().write(new_note())
        self.fail_over()
        for replica in replicas:
            replica.push()
        self.assert_written_once(25)
        self.assert_equal_after_pull(replicas)

    def test_no_push_is_lost_or_applied_twice_in_a_failover(self):
        balancer = self.enterContext(Balancer(*self.nodes))
        readers, writers = self.synced(url=balancer.url), self.synced(TURSO * 2, balancer.url)
        balancer.unanswered = b"unanswered"
        for number, writer in enumerate(writers, 1):
            writer.write(new_note()).push().write(f"INSERT INTO note VALUES ({-number}, 'unanswered {number}')")
            self.assertRaises(ClientError, writer.push)
            writer.write(new_note())
        balancer.unanswered = None
        self.assert_written_once(9)

        self.fail_over()
        # One of each kind pulls before it pushes again.
        for writer in writers[:2]:
            writer.pull()
        for writer in writers:
            writer.push()
        self.assert_written_once(13)
        self.assert_equal_after_pull(readers + writers)
