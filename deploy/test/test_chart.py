"""The Helm chart without a cluster: it is valid, rejects wrong values, and equals the overlays. `check` runs this."""

import runpy
import shutil
import subprocess
import sys
import tempfile
import tomllib
import unittest
from pathlib import Path
from typing import Any

import yaml

DEPLOY = Path(__file__).resolve().parents[1]
CHART = DEPLOY / "helm/tidegate"
OPEN, SECURED = "security.enabled=false", "security.certificates=cert-manager,security.existingTokens=true"
OVERLAYS = {
    "pair": f"replicas=2,{OPEN}",
    "pair-monitored": f"replicas=2,{OPEN},monitoring.enabled=true",
    "pair-secured": f"replicas=2,{SECURED}",
    "trio": OPEN,
    "trio-secured": SECURED,
    "shards": f"shards=2,{OPEN}",
    "shards-secured": f"shards=2,{SECURED}",
}
EVERYTHING = (
    "name=shop,replicas=5,shards=3,mysql.enabled=true,monitoring.enabled=true,monitoring.labels.release=a,"
    "storage.class=fast,backup.s3.url=s3://a/b,backup.s3.endpoint=https://store:9000,backup.s3.credentialsSecret=a,"
    "backup.keySecret=b,image.pullSecrets={a},serviceAccountName=a,nodeSelector.a=b,tolerations[0].operator=Exists,"
    "podAnnotations.a=b,security.hosts={db.example},security.tokens.reports.role=read"
)
RELEASES = ("9c83ae1", "8d0c20c", "5aa5f91")


def run(*command, given=None):
    ran = subprocess.run(command, input=given, capture_output=True, text=True, check=False)
    if ran.returncode:
        raise ValueError(ran.stdout + ran.stderr)
    return ran.stdout


def render(values: str, file: str = "", chart: Path = CHART, release: str = "tidegate") -> str:
    return run("helm", "template", release, chart, f"--set={values}", "--values=-", given=file)


def resources(manifests: str) -> dict[tuple[str, str], Any]:
    listed = [it for it in yaml.load_all(manifests, yaml.CSafeLoader) if it]
    found = {(it["kind"], it["metadata"]["name"]): it for it in listed}
    assert len(found) == len(listed), "two resources have the same name"
    return found


def example(words: str) -> str:
    """Returns the only YAML block of the manual that has these words."""
    blocks = [it.split("```")[0] for it in (DEPLOY.parent / "docs/kubernetes.md").read_text().split("```yaml")[1:]]
    (block,) = (it for it in blocks if words in it)
    return block


def without_overrides(found):
    """Removes what the released charts set instead of the daemon's defaults, and today's chart does not."""
    for resource in found.values():
        cluster = resource.get("settings", {}).get("cluster", {})
        if cluster.get("mode") == "managed":
            assert (cluster.pop("ack"), cluster.pop("ack_when_alone")) == (1, "go_on")
        if resource.get("settings", {}).get("sql") == {"transactions": "concurrent"}:
            del resource["settings"]["sql"]
    return found


def meaning(manifests):
    """The resources by kind and name, with the settings of each StatefulSet in one place. Only the chart has Jobs."""
    found = resources(manifests)
    for (kind, _), resource in found.items():
        resource["metadata"].setdefault("labels", {}).pop("tidegate-shard", None)
        if kind == "Secret":
            resource["data"] = sorted(resource["data"])
            resource["metadata"].get("annotations", {}).pop("checksum/inputs", None)
        if kind != "StatefulSet":
            continue
        # Kubernetes gives claims the labels of the selector.
        resource["spec"]["volumeClaimTemplates"][0]["metadata"].pop("labels", None)
        pod = resource["spec"]["template"]
        annotations = pod["metadata"].setdefault("annotations", {})
        annotations.pop("checksum/config", None)
        (container,) = pod["spec"]["containers"]
        mounts = container["volumeMounts"] = {it.pop("mountPath"): it for it in container["volumeMounts"]}
        volumes = pod["spec"]["volumes"] = {it.pop("name"): it for it in pod["spec"]["volumes"]}
        if config := volumes.pop(mounts.pop("/etc/tidegate")["name"]).get("configMap"):
            text = found["ConfigMap", config["name"]]["data"]["tidegate.toml"]
        else:
            text = annotations.pop("tidegate/config")
        settings = resource["settings"] = tomllib.loads(text)
        for variable in container.pop("env", []):
            name = variable["name"].removeprefix("TIDEGATE_").lower()
            name = {"insecure_listen": "listen_insecure", "tokens_file": "auth_tokens_file"}.get(name, name)
            section, key = name.split("_", 1)
            settings.setdefault(section, {})[key] = yaml.safe_load(variable["value"])
    return {key: it for key, it in found.items() if key[0] not in ("Job", "ConfigMap")}


class Chart(unittest.TestCase):
    maxDiff = None

    def directory(self) -> Path:
        return Path(self.enterContext(tempfile.TemporaryDirectory()))

    def application(self, chart: Path) -> Path:
        """Returns Helm's model chart, named `shop`, with this chart as its dependency."""
        parent = self.directory() / "shop"
        run("helm", "create", parent)
        shutil.copytree(chart, parent / "charts/tidegate")
        with (parent / "Chart.yaml").open("a") as file:
            file.write("dependencies: [{name: tidegate, version: '*', condition: tidegate.enabled}]")
        return parent

    def test_it_is_valid(self):
        for values in ("", EVERYTHING):
            run("helm", "lint", "--strict", CHART, f"--set={values}")
            run(sys.executable, DEPLOY / "test/validate.py", given=render(values))

    def test_it_equals_every_overlay(self):
        for path in (DEPLOY / "k8s/overlays").iterdir():
            with self.subTest(path.name):
                overlay = meaning(run("kubectl", "kustomize", path))
                chart = meaning(render(f"backup.enabled=false,{OVERLAYS[path.name]}"))
                self.assertEqual(overlay.keys(), chart.keys())
                for key, resource in overlay.items():
                    if key == ("Certificate", "tidegate-client"):
                        # The chart also knows the namespace.
                        fewer, more = (set(it["spec"].pop("dnsNames")) for it in (resource, chart[key]))
                        self.assertLessEqual(fewer, more)
                    self.assertEqual(resource, chart[key])

    def test_settings_keep_their_types_and_override_the_defaults(self):
        cluster = {"ack": 0, "log_keep_rows": 20_000_000, "lease": "3s"}
        config = {"cluster": cluster, "listen": {"insecure": False}, "http": {"origins": ['a"b']}}
        settings = meaning(render(OPEN, yaml.dump({"config": config})))["StatefulSet", "tidegate"]["settings"]
        for section, keys in config.items():
            self.assertEqual(repr({key: settings[section][key] for key in keys}), repr(keys))

    def test_only_its_value_lets_each_shard_begin_a_new_cluster(self) -> None:
        for values, expected in ("", None), (",newCluster=true", True):
            found = meaning(render(f"shards=2,{OPEN}{values}"))
            clusters = [found["StatefulSet", it]["settings"]["cluster"] for it in ("tidegate", "tidegate-s2")]
            self.assertEqual([it.get("new_cluster") for it in clusters], [expected, expected])
            # Shards that start together tell their backups apart by the ids of their nodes.
            first, second = ({peer.split("=")[0] for peer in it["peers"]} for it in clusters)
            self.assertFalse(first & second)
        with self.assertRaisesRegex(ValueError, "config.cluster.new_cluster follows from the other values"):
            render("config.cluster.new_cluster=true")

    def test_the_schema_has_the_current_keys(self) -> None:
        generator = runpy.run_path(str(DEPLOY / "helm/config_schema.py"))
        is_current = generator["generated"]() == (CHART / "values.schema.json").read_text()
        self.assertTrue(is_current, "run python3 deploy/helm/config_schema.py")

    def test_a_hook_checks_the_settings_that_the_pods_carry(self) -> None:
        found = resources(render(f"{OPEN},config.cluster.lease=soon"))
        hook = found["Job", "tidegate-check"]
        self.assertIn("pre-upgrade", hook["metadata"]["annotations"]["helm.sh/hook"])
        for it in (hook, found["StatefulSet", "tidegate"]):
            self.assertIn('lease = "soon"', it["spec"]["template"]["metadata"]["annotations"]["tidegate/config"])
        self.assertNotIn(("ConfigMap", "tidegate"), found)
        self.assertNotIn("tidegate-check", render(f"{OPEN},skipConfigCheck=true"))

    def test_the_hook_needs_every_file_that_it_can_mount(self) -> None:
        values = yaml.safe_load(example("extraVolumes"))
        values["extraVolumes"].append({"name": "disk", "persistentVolumeClaim": {"claimName": "a"}})
        values["extraVolumeMounts"].append({"name": "disk", "mountPath": "/disk"})
        found = resources(render("security.certificates=existing,backup.s3.url=s3://a,backup.keySecret=a", yaml.dump(values)))
        hook, node = (found[it]["spec"]["template"]["spec"] for it in (("Job", "tidegate-check"), ("StatefulSet", "tidegate")))
        self.assertEqual(hook["containers"][0]["volumeMounts"], node["containers"][0]["volumeMounts"])
        self.assertIn({"name": "jwt", "secret": {"secretName": "jwt", "optional": True}}, hook["volumes"])
        self.assertIn({"name": "disk", "emptyDir": {}}, hook["volumes"])
        self.assertEqual(
            {it["name"]: it["value"] for it in hook["containers"][0]["env"]},
            {"TIDEGATE_CHECK_STRICT": "true", "TIDEGATE_CHECK_PENDING": "/var/lib/tidegate,/secrets/tokens/tokens,/disk"},
        )

    def test_a_rendered_job_that_adds_members_does_not_expire(self) -> None:
        (job,) = (it for (_, name), it in resources(render(OPEN)).items() if "-grow-" in name)
        self.assertNotIn("ttlSecondsAfterFinished", job["spec"])

    def test_values_of_the_released_chart_give_the_same_resources(self) -> None:
        for commit in RELEASES:
            with self.subTest(commit):
                self.compare_with_released_chart(commit)

    def compare_with_released_chart(self, commit: str) -> None:
        released = self.directory()
        archive = self.directory() / "chart.tar"
        run("git", "-C", DEPLOY.parent, "archive", f"--output={archive}", f"{commit}:deploy/helm/tidegate")
        run("tar", "--extract", f"--file={archive}", f"--directory={released}")
        # With --reuse-values, Helm keeps the defaults of the former chart.
        reused = shutil.copytree(CHART, self.directory() / "tidegate")
        shutil.copy(released / "values.yaml", reused)
        config = "config: {backup: {retention: 1h}, node: {cpus: auto, memory: 1073741824}, unknown: {}}"
        for values in (EVERYTHING, OVERLAYS["pair-secured"]):
            before, after = (meaning(render(f"{values},image.tag=a", config, it)) for it in (released, reused))
            self.assertEqual(without_overrides(before), after)
        values = f"tidegate.{OPEN},tidegate.image.tag=a"
        before, after = (meaning(render(values, "", self.application(it), "live")) for it in (released, CHART))
        self.assertIn(("StatefulSet", "live"), after)
        self.assertEqual(without_overrides(before), after)

    def test_a_subchart_shares_no_name_or_selector_with_the_application(self) -> None:
        parent, values = self.application(CHART), "tidegate: {enabled: true, nameSuffix: db}"
        alone = resources(render("tidegate.enabled=false", values, parent, "shop"))
        both = resources(render(f"tidegate.{OPEN}", values, parent, "shop"))
        self.assertEqual({name[:7] for _, name in both.keys() - alone.keys()}, {"shop-db"})
        for kind, key in {"NetworkPolicy": "podSelector", "PodDisruptionBudget": "selector"}.items():
            self.assertEqual(both[kind, "shop-db"]["spec"][key]["matchLabels"], {"app.kubernetes.io/name": "shop-db"})
        with self.assertRaisesRegex(ValueError, "set nameSuffix = db, or name = shop"):
            render("tidegate.enabled=true", "", parent, "shop")
        self.assertIn(("StatefulSet", "live"), resources(render(f"tidegate.enabled=true,tidegate.{OPEN}", "", parent, "live")))

    def test_a_platform_sets_contexts_rules_volumes_and_variables(self) -> None:
        values = yaml.safe_load(example("podSecurityContext")) | yaml.safe_load(example("extraVolumes"))
        values |= {"securityContext": {"privileged": False}, "extraEnv": [{"name": "AWS_REGION", "value": "a"}]}
        values["networkPolicy"]["extraIngress"] = [{"ports": [{"port": "client"}]}]
        manifests = render(OPEN, yaml.dump(values))
        run(sys.executable, DEPLOY / "test/validate.py", given=manifests)
        found = resources(manifests)
        for pod in (it["spec"]["template"]["spec"] for it in found.values() if "template" in it["spec"]):
            self.assertEqual(pod["securityContext"], values["podSecurityContext"])
            for container in pod["containers"] + pod.get("initContainers", []):
                self.assertEqual(container["securityContext"], values["securityContext"])
        pod = found["StatefulSet", "tidegate"]["spec"]["template"]["spec"]
        self.assertEqual(pod["volumes"][-1:], values["extraVolumes"])
        self.assertEqual(pod["containers"][0]["volumeMounts"][-1:], values["extraVolumeMounts"])
        self.assertEqual(pod["containers"][0]["env"], values["extraEnv"])
        for way in ("Ingress", "Egress"):
            rules = found["NetworkPolicy", "tidegate"]["spec"][way.lower()]
            self.assertEqual(rules[-1:], values["networkPolicy"][f"extra{way}"])

    def test_labels_reach_all_resources_and_pods_but_nothing_immutable(self) -> None:
        for values in (EVERYTHING, OVERLAYS["pair-secured"]):
            for (kind, _), it in resources(render(f"{values},commonLabels.team=marked,podLabels.tier=marked")).items():
                self.assertEqual(it["metadata"]["labels"].pop("team"), "marked")
                for label in {"StatefulSet": ["team", "tier"], "Job": ["team"]}.get(kind, []):
                    self.assertEqual(it["spec"]["template"]["metadata"]["labels"].pop(label), "marked")
                self.assertNotIn("marked", str(it))

    def test_wrong_values_are_named(self):
        for values, words in {
            "replica=5": "replica",
            "replicas=1": "replicas",
            "replicas=10": "replicas",
            "storage.size=10": "size",
            "name=1st": "begin with a letter",
            "replicas=2,shards=2": "shards need 3",
            "pair.primary=1": "needs replicas = 2",
            "config.cluster.ack=3": "less than replicas",
            "config.cluster.mode=static": "cannot be set",
            "config.cluster.lase=3s": "lase",
            "config.clustr.lease=3s": "clustr",
            "config.cluster.lease=3": "lease",
            "config.sql.transactions=parallel": "concurrent",
            "name=a,nameSuffix=b": "only one of",
            "enabled=false": "condition: tidegate.enabled",
            r"podLabels.app\.kubernetes\.io/name=a": "app.kubernetes.io/name",
            "extraVolumes[0].name=data": "another name",
            "extraEnv[0].name=TIDEGATE_LEASE": "its key in config",
            "backup.s3.endpoint=https://store": "needs its url",
            "backup.s3.url=s3://a,backup.volume.class=b": "only one of",
            "security.tokens.admin.role=read": "admin",
            "security.tokens.app.role=root": "role",
        }.items():
            with self.subTest(values), self.assertRaisesRegex(ValueError, words):
                render(f"{OPEN},{values}")


if __name__ == "__main__":
    unittest.main()
