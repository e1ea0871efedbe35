"""One installation in a namespace of the test cluster, and the ways to make it: overlays and the chart."""

import base64
import json
import os
import re
import shutil
import subprocess
import tempfile
import textwrap
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.request import urlopen

REPOSITORY = Path(__file__).resolve().parents[3]
CHART = REPOSITORY / "deploy/helm/tidegate"
# `kubectl proxy`. Polling with kubectl would take much of the machine.
API = "http://127.0.0.1:8001"
DEADLINE_SECONDS = 240
# All pods share one machine.
REQUESTS = {"cpu": "100m", "memory": "128Mi"}


class CommandError(Exception):
    pass


def fetch(url: str) -> dict[str, Any]:
    with urlopen(url, timeout=30) as response:
        return dict(json.load(response))


def until(what: str, condition: Callable[[], object]) -> None:
    """A failed command or connection counts as false."""
    deadline, last = time.monotonic() + DEADLINE_SECONDS, ""
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except (CommandError, OSError) as error:
            last = str(error)
        time.sleep(1)
    raise TimeoutError(f"waited for {what}. {last}")


def refused(words: str, action: Callable[[], object]) -> None:
    try:
        action()
    except CommandError as error:
        if words not in str(error):
            raise
    else:
        raise AssertionError(f"not refused: {words}")


class Namespace:
    def __init__(self, name: str) -> None:
        self.name = name
        self.directory = Path(tempfile.mkdtemp())
        (self.directory / "tidegate").symlink_to(os.environ["TIDEGATE_BIN"])
        config = shutil.copy(os.environ["KUBECONFIG"], self.directory)
        self.environment = {"KUBECONFIG": str(config), "PATH": f"{self.directory}:{os.environ['PATH']}"}
        self.environment["HOME"] = str(self.directory)
        # What a client needs; empty without security.
        self.ca = self.token = ""
        # The containers that a scenario has restarted, by the uid of their pod.
        self.restarts: Counter[str] = Counter()
        self.run(f"""kubectl create namespace {name}
            kubectl label namespace {name} pod-security.kubernetes.io/enforce=restricted
            kubectl config set-context --current --namespace {name}""")

    def run(self, script: str) -> str:
        ran = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", script],
            cwd=self.directory,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=DEADLINE_SECONDS + 30,
            check=False,
        )
        if ran.returncode:
            raise CommandError(f"{script}\nexited with {ran.returncode}: {ran.stdout}{ran.stderr}")
        return ran.stdout

    def follow_manual(self, words: str) -> None:
        """Runs the only block of the manual that has these words."""
        blocks = re.findall(r"```sh\n(.*?)```", (REPOSITORY / "docs/kubernetes.md").read_text(), re.DOTALL)
        (block,) = (it for it in blocks if words in it)
        self.run(textwrap.dedent(block))

    def get(self, what: str) -> dict[str, Any]:
        return dict(json.loads(self.run(f"kubectl get {what} --output json")))

    def secret(self, name: str, key: str) -> str:
        return base64.b64decode(self.get(f"secret tidegate-{name}")["data"][key]).decode()

    def host(self, name: str) -> str:
        return f"{name}.{self.name}.svc.cluster.local"

    def pods(self) -> dict[str, Any]:
        """Those of the first shard."""
        found = fetch(f"{API}/api/v1/namespaces/{self.name}/pods?labelSelector=app.kubernetes.io/name=tidegate")
        return {it["metadata"]["name"]: it for it in found["items"]}

    def status(self, pod: str = "tidegate-0") -> dict[str, Any]:
        return fetch(f"http://{self.pods()[pod]['status']['podIP']}:7071/status")

    def primary(self) -> str:
        return str(self.status()["primary"])

    def tidegate(self, command: str, pod: str = "tidegate-0") -> str:
        return self.run(f"kubectl exec {pod} -- tidegate {command}")

    @contextmanager
    def room_for(self, pods: int) -> Iterator[None]:
        """Meanwhile no node starts beyond this number. Jobs still do."""
        self.run(f"""kubectl create quota few --hard=limits.memory={pods * 1024 + 800}Mi
            kubectl wait quota/few --for=jsonpath={{.status.used}}""")
        yield
        # A change of the StatefulSet ends the wait of its controller.
        self.run(f"kubectl delete quota few; kubectl annotate --overwrite statefulset tidegate room={time.time()}")

    def settle(self) -> None:
        until("all pods to be current, ready, and the only members", self.is_settled)

    def is_settled(self) -> bool:
        wanted = fetch(f"{API}/apis/apps/v1/namespaces/{self.name}/statefulsets/tidegate")
        pods = self.pods().values()
        if wanted["status"].get("observedGeneration") != wanted["metadata"]["generation"]:
            return False
        for pod in pods:
            is_current = pod["metadata"]["labels"]["controller-revision-hash"] == wanted["status"]["updateRevision"]
            is_ready = any(it["ready"] for it in pod["status"].get("containerStatuses", []))
            if not is_current or not is_ready or "deletionTimestamp" in pod["metadata"]:
                return False
            restarts = pod["status"]["containerStatuses"][0]["restartCount"]
            assert restarts == self.restarts[pod["metadata"]["uid"]], f"{pod['metadata']['name']} crashed"
        if len(pods) != wanted["spec"]["replicas"]:
            return False
        control = self.status()["control"]
        return not control or [it["votes"] and it["in_sync"] for it in control["members"]] == [True] * len(pods)

    def describe(self) -> str:
        return self.run("""kubectl get pods,jobs,pvc; kubectl get events --field-selector type=Warning | tail
            kubectl logs -l app.kubernetes.io/name --all-containers --prefix --ignore-errors --tail 10 || true""")

    def close(self) -> None:
        self.run(f"""kubectl delete statefulsets,jobs --all --wait=false
            kubectl delete pods --all --now --wait=false; kubectl delete namespace {self.name} --wait=false""")


class Overlay:
    """A copy of deploy/k8s, edited as the manual says."""

    def __init__(self, space: Namespace, name: str) -> None:
        self.space, self.name = space, name
        shutil.copytree(REPOSITORY / "deploy/k8s", space.directory / "k8s")
        self.edit("base/statefulset.yaml", r"requests:\s+cpu: .*\s+memory: .*", f"requests: {json.dumps(REQUESTS)}")

    def edit(self, file: str, pattern: str, replacement: str) -> None:
        path = self.space.directory / "k8s" / file
        text, count = re.subn(pattern, replacement, path.read_text())
        assert count == 1, f"{file} has {pattern} {count} times"
        path.write_text(text)

    def apply(self) -> None:
        self.space.run(f"kubectl apply -k k8s/overlays/{self.name}")

    def set_count(self, count: int) -> None:
        self.edit("overlays/trio/kustomization.yaml", r"count: \d", f"count: {count}")
        self.apply()


class Chart:
    def __init__(self, space: Namespace, *values: str, path: Path = CHART) -> None:
        self.space, self.path = space, path
        self.values = [*values, *(f"resources.requests.{key}={value}" for key, value in REQUESTS.items())]
        self.apply("install", self.values)
        if "security.enabled=false" not in values:
            space.ca, space.token = space.secret("client", "ca.crt"), space.secret("credentials", "app")

    def helm(self, command: str) -> None:
        self.space.run(f"helm {command} --wait --wait-for-jobs --timeout {DEADLINE_SECONDS}s")

    def apply(self, verb: str, values: list[str]) -> None:
        self.helm(f"{verb} tidegate '{self.path}' --set '{','.join(values)}'")

    def upgrade(self, *values: str) -> None:
        self.apply("upgrade", [*self.values, *values])
        self.values += values
