"""Validates manifests from standard input: strictly, by the newest Kubernetes that is known here.

A kind that Kubernetes does not bring needs a schema in `schemas/`; without one it fails.
"""

import json
import sys
from pathlib import Path

import jsonschema
import kubernetes_validate
import yaml
from kubernetes_validate.utils import SchemaNotFoundError, latest_version


def problem(resource):
    """What is wrong with a resource, or None."""
    try:
        kubernetes_validate.validate(resource, latest_version(), strict=True)
    except SchemaNotFoundError as missing:
        schema = Path(__file__).parent / "schemas" / f"{resource['kind']}.json"
        if not schema.exists():
            return missing.message
        try:
            jsonschema.validate(resource, json.loads(schema.read_text()))
        except jsonschema.ValidationError as error:
            return f"{error.json_path}: {error.message}"
    except jsonschema.ValidationError as error:
        return f"{'.'.join(map(str, error.path))}: {error.message}"
    return None


def named(value, key):
    """All texts under a key, however deep."""
    if isinstance(value, list):
        return [text for item in value for text in named(item, key)]
    if not isinstance(value, dict):
        return []
    own = [value[key]] if isinstance(value.get(key), str) else []
    return own + [text for item in value.values() for text in named(item, key)]


def lost_ports(resource, known):
    """Ports that a resource means by names that no container has."""
    key = "targetPort" if resource["kind"] == "Service" else "port"
    lost = set(named(resource, key)) - known
    return f"no container has a port named {', '.join(sorted(lost))}" if lost else None


def miswired(one: dict, resources: list[dict]) -> str | None:
    """Why the pods of a StatefulSet would not find each other, or would be taken for another shard's."""
    name, service, pod = one["metadata"]["name"], one["spec"]["serviceName"], one["spec"]["template"]
    known = {(resource["kind"], resource["metadata"]["name"]): resource for resource in resources}
    settings = pod["metadata"].get("annotations", {}).get("tidegate/config")
    if not settings:
        (config,) = [volume["configMap"]["name"] for volume in pod["spec"]["volumes"] if "configMap" in volume]
        settings = known["ConfigMap", config]["data"]["tidegate.toml"]
    if f"{name}-0=http://{name}-0.{service}:" not in settings:
        return "its pods are not the peers in its tidegate.toml"
    selecting = [known["Service", name], known["Service", service], known["PodDisruptionBudget", name]]
    parts = [one["spec"]["selector"], pod] + [resource["spec"] for resource in selecting]
    if set(named(parts, "app.kubernetes.io/name")) != {name}:
        return "it, a Service or its disruption budget selects other pods"
    policy = known.get(("NetworkPolicy", "tidegate-shards"))
    if policy and name not in policy["spec"]["podSelector"]["matchExpressions"][0]["values"]:
        return "the other shards cannot reach it"
    if ("Certificate", "tidegate-peer") in known and "tidegate-peer" not in named(pod, "secretName"):
        return "it lacks the peer certificate"
    return None


def main():
    resources = [resource for resource in yaml.safe_load_all(sys.stdin) if resource]
    sets = [resource for resource in resources if resource["kind"] == "StatefulSet"]
    pods = [resource["spec"]["template"]["spec"] for resource in sets]
    containers = [container for pod in pods for container in pod["containers"]]
    ports = {port["name"] for container in containers for port in container["ports"]}
    found = [(resource, problem(resource) or lost_ports(resource, ports)) for resource in resources]
    found += [(one, miswired(one, resources)) for one in sets]
    for resource, text in found:
        if text:
            print(f"{resource['kind']}/{resource['metadata']['name']}: {text}", file=sys.stderr)
    print(f"{len(resources)} resources, Kubernetes {latest_version()}")
    return any(text for _, text in found) or not resources


sys.exit(main())
