"""Installs Tidegate on the test cluster, disrupts it under writes, and prints what each step has cost."""

import argparse
import json
import os
import signal
import sqlite3
import ssl
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import pymysql
from kube_namespace import CHART, REPOSITORY, Chart, Namespace, Overlay, refused, until
from kube_writes import Client, Outcome, Writes

STORE = "10.200.0.1:9000"
MISSING_FILE = "config.auth.jwt_key_file=/missing"
# The scenario `chart-upgrade` begins with the chart of this commit, whose daemon is TIDEGATE_TEST_RELEASED_BIN.
PREVIOUS_RELEASE = "5aa5f91"


def evict(space: Namespace, pod: str) -> str:
    eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
    return space.run(f"kubectl create --raw /api/v1/namespaces/{space.name}/pods/{pod}/eviction -f - <<<'{eviction}'")


def lose_volume(space: Namespace, pod: str) -> None:
    former = space.get(f"pvc data-{pod}")["spec"]["volumeName"]
    space.environment["pod"] = pod
    space.follow_manual("--wait=false")
    until("a new volume", lambda: space.get(f"pvc data-{pod}")["spec"].get("volumeName", former) != former)


def switch_over(space: Namespace, pod: str) -> None:
    if space.primary() != pod:
        space.tidegate(f"switchover --to {pod}", space.primary())
    until(f"{pod} to lead", lambda: space.primary() == pod)
    space.settle()


def container_of(space: Namespace, pod: str) -> dict[str, Any]:
    """The status is empty while the pod or its container does not exist."""
    return dict(space.pods().get(pod, {}).get("status", {}).get("containerStatuses", [{}])[0])


def daemon_of(space: Namespace, pod: str) -> int:
    container = container_of(space, pod)["containerID"].removeprefix("containerd://")
    return int(Path("/run/containerd/io.containerd.runtime.v2.task/k8s.io", container, "init.pid").read_text())


def kill(space: Namespace, *pods: str) -> None:
    """Frozen first, they hand nothing over, and the kubelet does not start them again in the same pods."""
    daemons = [daemon_of(space, pod) for pod in pods]
    for daemon in daemons:
        os.kill(daemon, signal.SIGSTOP)
    space.run(f"kubectl delete pods {' '.join(pods)} --wait=false")
    for daemon in daemons:
        os.kill(daemon, signal.SIGKILL)


def disrupt(space: Namespace, writes: Writes, is_pair: bool) -> None:
    """A pair takes no writes while its primary is away."""
    writes.begin()
    with writes.during("Primary deleted", may_fail=is_pair):
        space.run(f"kubectl delete pod {space.primary()}")
    with writes.during("Rolling restart", may_fail=is_pair):
        space.run("kubectl rollout restart statefulset/tidegate; kubectl rollout status statefulset/tidegate")
    with writes.during("Primary evicted", may_fail=is_pair):
        primary = space.primary()
        until("an eviction", lambda: evict(space, primary))
        refused("disruption budget", lambda: evict(space, min(space.pods().keys() - {primary})))
    for pod in space.pods():
        assert space.status(pod)["quarantine"]["files"] == 0, f"{pod} has quarantined writes after orderly stops"
        assert "readable by every user" not in space.run(f"kubectl logs {pod}")


def disrupt_trio(space: Namespace, writes: Writes) -> None:
    disrupt(space, writes, is_pair=False)
    with writes.during("Primary killed, volume lost", may_fail=True):
        primary = space.primary()
        former = space.get(f"pvc data-{primary}")["spec"]["volumeName"]
        space.run(f"kubectl delete pvc data-{primary} --wait=false")
        kill(space, primary)
    assert space.get(f"pvc data-{primary}")["spec"]["volumeName"] != former


def disrupt_pair(space: Namespace, writes: Writes, select_second: Callable[[], None]) -> None:
    disrupt(space, writes, is_pair=True)
    with writes.during("Primary away for 15 s, promotion", may_fail=True):
        with space.room_for(1):
            space.run("kubectl delete pod tidegate-0")
            # Longer than the replica's probes would take to fail.
            for _ in range(15):
                time.sleep(1)
                Client(space).execute("SELECT count(*) FROM t")
            space.tidegate("promote --accept-loss any", "tidegate-1")
        select_second()
    with writes.during("Replica's volume lost"):
        lose_volume(space, "tidegate-0")
    assert Client(space, "tidegate-primary").call("/status")["role"] == "primary"


def await_backup(space: Namespace, source: str, rows: set[int]) -> None:
    """Restores until the archive has these rows."""

    def has_rows() -> bool:
        # Exit code 2: restored, from a state without digests.
        space.run(f"rm -f restored.db*; tidegate restore {source} --file restored.db || (($? == 2))")
        with closing(sqlite3.connect(space.directory / "restored.db")) as restored:
            has_table = restored.execute("SELECT 1 FROM sqlite_schema WHERE name = 't'").fetchall()
            return bool(has_table) and rows <= {row for (row,) in restored.execute("SELECT id FROM t")}

    until("a backup with every acknowledged write", has_rows)


def backup_volume(space: Namespace) -> str:
    volume = space.get("pvc tidegate-backups")["spec"]["volumeName"]
    return str(space.get(f"pv {volume}")["spec"]["local"]["path"])


def secrets(space: Namespace) -> dict[str, dict[str, str]]:
    found = space.get("secrets -l app.kubernetes.io/name=tidegate")["items"]
    assert len(found) == 5
    return {it["metadata"]["name"]: it["data"] for it in found}


def overlay_pair(space: Namespace, writes: Writes) -> None:
    overlay = Overlay(space, "pair-secured")
    overlay.edit("overlays/pair-secured/kustomization.yaml", ".*components/cert-manager", "")
    space.follow_manual("token create app")
    space.follow_manual("certs init")
    space.ca, space.token = space.secret("client", "ca.crt"), space.run("cat app.token").strip()
    overlay.apply()

    def select_second() -> None:
        overlay.edit("overlays/pair/primary.yaml", "tidegate-0", "tidegate-1")
        overlay.apply()

    disrupt_pair(space, writes, select_second)
    until("a pod under its own name", lambda: Client(space, "tidegate-0.tidegate-peers").call("/status"))


def overlay_trio(space: Namespace, writes: Writes) -> None:
    overlay = Overlay(space, "trio")
    overlay.apply()
    disrupt_trio(space, writes)
    with writes.during("3 → 5"):
        overlay.set_count(5)
        space.follow_manual("members promote")
    switch_over(space, "tidegate-4")
    with writes.during("Primary and a replica killed", may_fail=True), space.room_for(3):
        kill(space, "tidegate-3", "tidegate-4")
        until("a write without them", lambda: Client(space).execute("REPLACE INTO t VALUES (0)"))
    switch_over(space, "tidegate-4")
    with writes.during("5 → 3, with the primary"):
        space.follow_manual("members remove")
        overlay.set_count(3)


def chart_pair(space: Namespace, writes: Writes) -> None:
    """Without security, and with encrypted backups in a bucket."""
    space.run(r"""mkdir -p store/bucket; openssl rand -hex 32 >key
        printf '[default]\naws_access_key_id = tester\naws_secret_access_key = not-secret\n' >credentials
        kubectl create secret generic store --from-file=credentials --from-file=key""")
    serve = ["rclone", "serve", "s3", "--quiet", f"--addr={STORE}", "--auth-key=tester,not-secret", "store"]
    with ExitStack() as stack:
        stack.callback(stack.enter_context(subprocess.Popen(serve, cwd=space.directory, env=space.environment)).kill)
        bucket = f"backup.s3.url=s3://bucket/pair,backup.s3.endpoint=http://{STORE},backup.s3.credentialsSecret=store"
        # This store has no conditional writes.
        backup = "backup.keySecret=store,config.backup.uploader=tidegate-1"
        chart = Chart(space, "replicas=2", "security.enabled=false", bucket, backup)
        refused("cannot change between a pair", lambda: chart.upgrade("replicas=3"))
        disrupt_pair(space, writes, lambda: chart.upgrade("pair.primary=1"))
        access = f"--backup-endpoint http://{STORE} --backup-credentials-file credentials --backup-key-file key"
        await_backup(space, f"s3://bucket/pair {access}", writes.acknowledged)


def chart_trio(space: Namespace, writes: Writes) -> None:
    chart = Chart(space)
    first = secrets(space)
    disrupt_trio(space, writes)
    stranger = Client(space)
    stranger.headers = {}
    try:
        stranger.execute("SELECT 1")
    except OSError as error:
        assert "401" in str(error), error
    else:
        raise AssertionError("a client without a token was served")
    with writes.during("Upgrade with a new setting"):
        chart.upgrade("config.backup.every=2s")
    assert secrets(space) == first, "an upgrade has changed certificates or tokens"
    await_backup(space, backup_volume(space), writes.acknowledged)
    space.run("helm uninstall tidegate --wait --cascade foreground")
    chart.apply("install", chart.values)
    space.settle()
    assert secrets(space) == first, "a new installation has changed certificates or tokens"
    assert writes.count_lost() == 0


def chart_scale(space: Namespace, writes: Writes) -> None:
    chart = Chart(space)
    writes.begin()
    founders = [it["metadata"]["uid"] for it in space.pods().values()]
    with writes.during("3 → 5"):
        chart.upgrade("replicas=5")
    switch_over(space, "tidegate-4")
    with writes.during("5 → 3, with the primary"):
        chart.upgrade("replicas=3")
    with writes.during("Rollback to 5, on old volumes"):
        chart.helm("rollback tidegate 2")
    assert founders == [it["metadata"]["uid"] for it in space.pods().values()][:3], "scaling has restarted a pod"
    with writes.during("5 → 3 refused: a pod is down"), space.room_for(4):
        space.run("kubectl delete pod tidegate-1")
        refused("pre-upgrade hooks failed", lambda: chart.upgrade("replicas=3", "scaling.timeoutSeconds=15"))
        assert "tidegate-1 stays" in space.run("kubectl logs job/tidegate-shrink --all-containers")
    assert len(space.pods()) == 5
    with writes.during("Rollback to 3"):
        chart.helm("rollback tidegate 1")
    assert len(space.pods()) == 3
    with writes.during("3 → 7 without room, and back"), space.room_for(4):
        space.run(f"helm upgrade tidegate '{CHART}' --reuse-values --set replicas=7")
        refused("is still adding members", lambda: chart.upgrade("replicas=3"))
        space.run("kubectl delete jobs -l app.kubernetes.io/name=tidegate-grow --cascade=foreground")
        chart.upgrade("replicas=3")


def mysql(space: Namespace, service: str, sql: str) -> list[object]:
    tls = ssl.create_default_context(cadata=space.ca)
    with pymysql.connect(
        host=space.host(service), user="app", password=space.token, database="shop", ssl=tls, autocommit=True
    ) as connection:
        cursor = connection.cursor()
        cursor.execute(sql)
        return list(cursor.fetchall())


def chart_shards(space: Namespace, writes: Writes) -> None:
    chart = Chart(space, "shards=2", "mysql.enabled=true")
    writes.begin()
    first = secrets(space)
    space.tidegate("db create shop --shard s2")
    mysql(space, "tidegate", "CREATE TABLE t (id INT PRIMARY KEY)")
    mysql(space, "tidegate", "INSERT INTO t VALUES (7)")
    with writes.during("2 → 3 shards; removal refused"):
        chart.upgrade("shards=3", "security.tokens.reports.role=read")
        refused("shard s3 is in service", lambda: chart.helm("rollback tidegate 1"))
        space.follow_manual("pending-rollback")
        refused("shard s3 is in service", lambda: chart.upgrade("shards=2"))
    assert mysql(space, "tidegate-s3", "SELECT id FROM t") == [(7,)]
    now = secrets(space)
    assert all(now[it] == first[it] for it in ("tidegate-authority", "tidegate-peer"))
    assert now["tidegate-credentials"].items() > first["tidegate-credentials"].items()
    with writes.during("3 → 2 shards"):
        space.tidegate("shard drain s3")
        space.tidegate("shard remove s3")
        chart.upgrade("shards=2")
    assert len(space.get("statefulsets")["items"]) == 2
    await_backup(space, f"{backup_volume(space)} --database shop", {7})


def stall_rollout(space: Namespace) -> None:
    """Without the hook, a missing file stops a node. Another node restarts meanwhile, and must restore the quorum."""
    space.run(f"helm upgrade tidegate '{CHART}' --reuse-values --set skipConfigCheck=true,{MISSING_FILE}")
    until("the first new pod to fail", lambda: container_of(space, "tidegate-2").get("restartCount", 0) >= 2)
    pod = min({"tidegate-0", "tidegate-1"} - {space.primary()})
    refused("disruption budget", lambda: evict(space, pod))
    space.restarts[space.pods()[pod]["metadata"]["uid"]] += 1
    os.kill(daemon_of(space, pod), signal.SIGKILL)
    until(f"{pod} to return", lambda: (it := container_of(space, pod))["restartCount"] and it["ready"])
    until("a write with two pods", lambda: Client(space).execute("REPLACE INTO t VALUES (0)"))


def name_as_subchart(space: Namespace, release: str) -> str:
    """Renders the chart against the cluster, as a dependency of an application named `tide`."""
    space.run(f"[[ -d tide ]] || {{ helm create tide && cp -rL '{CHART}' tide/charts; }}")
    only = "--show-only charts/tidegate/templates/statefulset.yaml --set tidegate.security.enabled=false"
    manifests = space.run(f"helm template {release} tide --dry-run=server {only}")
    return manifests.partition("serviceName: ")[2].partition("-peers")[0]


def chart_upgrade(space: Namespace, writes: Writes) -> None:
    """Begins with the chart and the image of a release. The long lease suits a busy machine."""

    def upgrade(values: str = "") -> None:
        chart.helm(f"upgrade tidegate '{CHART}' --reuse-values --set '{values}'")

    def kept() -> object:
        return secrets(space), [it["metadata"]["uid"] for it in space.get("pvc")["items"]]

    def versions() -> set[str]:
        return {space.tidegate("--version", pod).split()[1] for pod in space.pods()}

    old = space.run(f"'{os.environ['TIDEGATE_TEST_RELEASED_BIN']}' --version").split()[1]
    space.run(f"git -C '{REPOSITORY}' archive {PREVIOUS_RELEASE} deploy/helm | tar --extract")
    limits = {"cpu": "250m", "memory": "256Mi"}
    values = (f"resources.limits.{key}={value}" for key, value in limits.items())
    chart = Chart(space, "config.cluster.lease=10s", *values, path=space.directory / "deploy/helm/tidegate")
    writes.begin()
    first = kept()
    assert [name_as_subchart(space, it) for it in ("tidegate", "tide", "live")] == ["tidegate", "tide-db", "live"]
    with writes.during(f"From {old}: missing file, a node killed, rollback", may_fail=True):
        stall_rollout(space)
        chart.helm("rollback tidegate 1")
    assert versions() == {old}
    with writes.during(f"Upgrade from {old}"):
        upgrade()
    assert old not in versions()
    assert space.get("pod tidegate-0")["spec"]["containers"][0]["resources"]["limits"] == limits
    good = json.loads(space.run("helm status tidegate --output json"))["version"]
    generation = space.get("statefulset tidegate")["metadata"]["generation"]
    with writes.during("Mistyped key and new name refused"):
        refused("lase", lambda: upgrade("config.cluster.lase=3s"))
        refused("would leave the data", lambda: upgrade("nameSuffix=db"))
        refused("cannot change between a pair", lambda: upgrade("replicas=2"))
    with writes.during("Bad value refused, a pod deleted, rollback"):
        refused("pre-upgrade hooks failed", lambda: upgrade(f"{MISSING_FILE},config.log.level=tidegate=loud"))
        said = space.run("kubectl logs job/tidegate-check")
        assert "log.level:" in said and "\nauth.jwt_key_file: cannot open" in said, said
        assert space.get("statefulset tidegate")["metadata"]["generation"] == generation
        space.run("kubectl delete pod tidegate-1")
        space.settle()
        chart.helm(f"rollback tidegate {good}")
    with writes.during("Missing file, a node killed, rollback", may_fail=True):
        stall_rollout(space)
        refused("NotFound", lambda: space.get("configmap tidegate"))
        chart.helm(f"rollback tidegate {good}")
    with writes.during(f"Rollback to {old}"):
        chart.helm("rollback tidegate 1")
    assert versions() == {old}
    assert kept() == first, "claims, certificates or tokens have changed"
    await_backup(space, backup_volume(space), writes.acknowledged)


# In this order, those with five pods do not run at once.
SCENARIOS = {
    it.__name__.replace("_", "-"): it
    for it in (overlay_trio, chart_shards, overlay_pair, chart_pair, chart_trio, chart_scale, chart_upgrade)
}


def play(name: str) -> tuple[bool, list[Outcome]]:
    with closing(Namespace(name)) as space:
        writes = Writes(space)
        try:
            SCENARIOS[name](space, writes)
        except Exception:  # noqa: BLE001 (the other scenarios go on)
            print(f"{name}: {traceback.format_exc()}{space.describe()}", flush=True)
            return False, writes.outcomes
        return all(it.is_good() for it in writes.outcomes), writes.outcomes


def main() -> bool:
    parser = argparse.ArgumentParser(prog="deploy/test/kubernetes/test", description=__doc__)
    parser.add_argument("scenarios", nargs="*", help=f"some of {', '.join(SCENARIOS)}; by default all")
    parser.add_argument("--jobs", type=int, choices=(1, 2), default=2, help="scenarios that run at once (2)")
    parser.add_argument("--check", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    names = list(dict.fromkeys(arguments.scenarios or SCENARIOS))
    if unknown := set(names) - SCENARIOS.keys():
        parser.error(f"no such scenario: {', '.join(unknown)}")
    if arguments.check:
        return True
    if not os.environ.get("TIDEGATE_TEST_CLUSTER"):
        parser.error("this runs only in the cluster of with-cluster")
    if "chart-upgrade" in names and not os.environ.get("TIDEGATE_TEST_RELEASED_BIN"):
        why = "chart-upgrade needs a released daemon: set TIDEGATE_TEST_RELEASED to a directory that has it"
        if arguments.scenarios:
            parser.error(why)
        names.remove("chart-upgrade")
        with Path(os.environ.get("TIDEGATE_TEST_SKIPS", "/dev/stderr")).open("a") as skips:
            print(why, file=skips)
    began = time.monotonic()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        played = dict(zip(names, pool.map(play, names), strict=True))
    print("", Outcome.HEAD, *(it for _, outcomes in played.values() for it in outcomes), sep="\n")
    failed = [name for name, (is_good, _) in played.items() if not is_good]
    print(f"\n{'FAILED: ' + ', '.join(failed) if failed else 'passed'} ({time.monotonic() - began:.0f} s)")
    return not failed


if __name__ == "__main__":
    sys.exit(not main())
