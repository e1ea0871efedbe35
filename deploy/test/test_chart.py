"""The Helm chart without a cluster: it is valid, rejects wrong values, and equals the overlays. `check` runs this."""

import subprocess
import sys
import tomllib
import unittest
from pathlib import Path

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


def run(*command, given=None):
    ran = subprocess.run(command, input=given, capture_output=True, text=True, check=False)
    if ran.returncode:
        raise ValueError(ran.stdout + ran.stderr)
    return ran.stdout


def render(values, file=""):
    return run("helm", "template", "tidegate", CHART, f"--set={values}", "--values=-", given=file)


def meaning(manifests):
    """The resources by kind and name, with the settings of each StatefulSet in one place. Only the chart has Jobs."""
    found = {(it["kind"], it["metadata"]["name"]): it for it in yaml.safe_load_all(manifests) if it}
    for (kind, _), resource in found.items():
        resource["metadata"].get("labels", {}).pop("tidegate-shard", None)
        if kind != "StatefulSet":
            continue
        # Kubernetes gives claims the labels of the selector.
        resource["spec"]["volumeClaimTemplates"][0]["metadata"].pop("labels", None)
        pod = resource["spec"]["template"]
        assert pod["metadata"].pop("annotations", {}).keys() <= {"checksum/config"}
        (container,) = pod["spec"]["containers"]
        for named in (container["volumeMounts"], pod["spec"]["volumes"]):
            named.sort(key=lambda it: it["name"])
        (config,) = (it["configMap"].pop("name") for it in pod["spec"]["volumes"] if "configMap" in it)
        settings = resource["settings"] = tomllib.loads(found["ConfigMap", config]["data"]["tidegate.toml"])
        for variable in container.pop("env", []):
            name = variable["name"].removeprefix("TIDEGATE_").lower()
            name = {"insecure_listen": "listen_insecure", "tokens_file": "auth_tokens_file"}.get(name, name)
            section, key = name.split("_", 1)
            settings.setdefault(section, {})[key] = yaml.safe_load(variable["value"])
    return {key: it for key, it in found.items() if key[0] not in ("Job", "ConfigMap")}


class Chart(unittest.TestCase):
    maxDiff = None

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
            "backup.s3.endpoint=https://store": "needs its url",
            "backup.s3.url=s3://a,backup.volume.class=b": "only one of",
            "security.tokens.admin.role=read": "admin",
            "security.tokens.app.role=root": "role",
        }.items():
            with self.subTest(values), self.assertRaisesRegex(ValueError, words):
                render(values)


if __name__ == "__main__":
    unittest.main()
