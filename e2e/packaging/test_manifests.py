"""The plain manifest, the kustomize base, and the files of a release."""

import base64
import json
import os
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from commands import ROOT, contained, refusal, run, server, succeeds

BASE = ROOT / "charts/kustomize"
PLAIN = BASE / "millrace.yaml"
VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
DIGEST = "sha256:" + "5" * 64


def objects(text: str) -> list[Any]:
    return [document for document in yaml.load_all(text, yaml.CSafeLoader) if document]


def operator_pod(manifest: list[Any]) -> Any:
    (deployment,) = (each for each in manifest if each["kind"] == "Deployment")
    return deployment["spec"]["template"]["spec"]


def images(manifest: list[Any]) -> tuple[str, str]:
    """The images of the operator and of the brokers."""
    (container,) = operator_pod(manifest)["containers"]
    (brokers,) = (each["value"] for each in container["env"] if each["name"] == "MILLRACE_BROKER_IMAGE")
    return container["image"], brokers


def overlay(folder: Path, **fields: object) -> Path:
    folder.mkdir(exist_ok=True)
    (folder / "kustomization.yaml").write_text(json.dumps({"resources": [os.path.relpath(BASE, folder)], **fields}))
    return folder


def test_the_plain_manifest_is_not_stale() -> None:
    is_current = run(BASE / "render") == PLAIN.read_text()
    assert is_current, "charts/kustomize/millrace.yaml is stale: run charts/kustomize/update"


def test_the_plain_manifest_is_the_chart_without_helms_marks_and_hooks() -> None:
    def unmarked(value: Any) -> Any:
        if not isinstance(value, dict):
            return value
        kept = {key: unmarked(each) for key, each in value.items() if not key.startswith("helm.sh/") and each != "Helm"}
        return {key: each for key, each in kept.items() if (key, each) != ("annotations", {})}

    chart = objects(run("helm", "template", "millrace", ROOT / "charts/millrace", "-n", "millrace", "--kube-version", "1.34.0"))
    namespace, *plain = objects(PLAIN.read_text())
    assert namespace["kind"] == "Namespace"
    assert plain == [unmarked(each) for each in chart if "helm.sh/hook" not in each["metadata"].get("annotations", {})]


@pytest.mark.parametrize(
    ("change", "image"),
    [
        ({"newName": "e2e.local/other"}, f"e2e.local/other:{VERSION}"),
        ({"newName": "e2e.local/other", "digest": DIGEST}, f"e2e.local/other@{DIGEST}"),
    ],
)
def test_an_overlay_moves_both_images_and_every_subject(change: dict[str, str], image: str, tmp_path: Path) -> None:
    manifest = objects(run("kubectl", "kustomize", overlay(tmp_path, namespace="moved", images=[{"name": "millrace", **change}])))
    assert images(manifest) == (image, image)
    assert {subject["namespace"] for each in manifest for subject in each.get("subjects", [])} == {"moved"}
    assert {each["metadata"].get("namespace") for each in manifest} == {"moved", None}
    assert [each["metadata"]["name"] for each in manifest if each["kind"] == "Namespace"] == ["moved"]


def test_the_documented_overlay_leaves_the_user_id_to_the_cluster(tmp_path: Path) -> None:
    page = (ROOT / "docs/install.md").read_text()
    (tmp_path / "charts").symlink_to(ROOT / "charts")
    (tmp_path / "overlay").mkdir()
    blocks = re.findall(r"^```yaml\n(.*?)^```", page, re.DOTALL | re.MULTILINE)
    (tmp_path / "overlay/kustomization.yaml").write_text("".join(blocks))
    manifest = objects(run("kubectl", "kustomize", tmp_path / "overlay"))
    assert images(manifest) == ("e2e.local/millrace:dev",) * 2
    context = operator_pod(manifest)["securityContext"]
    assert context["runAsNonRoot"] and not context.keys() & {"runAsUser", "runAsGroup", "fsGroup"}


@pytest.fixture(scope="module")
def kubeconfig(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """An API server with RBAC, and without controllers or nodes. Its administrator's kubeconfig."""
    state = tmp_path_factory.mktemp("kubernetes")
    key, config = state / "accounts.key", state / "kubeconfig"
    run("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key)
    (state / "tokens").write_text("admin,admin,admin,system:masters\n")
    flags = {
        "etcd-servers": "http://127.0.0.1:2379",
        "advertise-address": "127.0.0.1",
        "endpoint-reconciler-type": "none",
        "service-cluster-ip-range": "10.96.0.0/16",
        "cert-dir": state,
        "token-auth-file": state / "tokens",
        "authorization-mode": "RBAC",
        "service-account-issuer": "https://kubernetes.default.svc",
        "service-account-key-file": key,
        "service-account-signing-key-file": key,
        # As on OpenShift.
        "enable-admission-plugins": "OwnerReferencesPermissionEnforcement",
    }
    with server("etcd", "--data-dir", state / "etcd", "--unsafe-no-fsync", "--log-level", "error") as wait_for_etcd:
        wait_for_etcd(lambda: succeeds("curl", "--noproxy", "*", "--fail", "127.0.0.1:2379/health"))
        with server("kube-apiserver", *(f"--{flag}={value}" for flag, value in flags.items())) as wait_for:
            readyz = ["--insecure", "--oauth2-bearer", "admin", "https://127.0.0.1:6443/readyz"]
            wait_for(lambda: succeeds("curl", "--noproxy", "*", "--fail", *readyz))
            write_kubeconfig(config, state, "admin")
            yield config


def write_kubeconfig(path: Path, state: Path, token: str) -> None:
    authority = base64.b64encode((state / "apiserver.crt").read_bytes()).decode()
    config = {
        "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority-data": authority}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    path.write_text(json.dumps(config))


@pytest.mark.parametrize("way", ["plain", "kustomize"])
def test_the_installed_operator_creates_brokers_with_its_image(way: str, kubeconfig: Path, rootfs: Path, tmp_path: Path) -> None:
    """Runs the image's operator under an unknown user id, with the arguments, variables and rights of the applied Deployment."""
    if way == "plain":
        namespace, image, source = "millrace", f"millrace:{VERSION}", ["-f", PLAIN]
    else:
        namespace, image = "moved", "e2e.local/other:7"
        change = {"name": "millrace", "newName": "e2e.local/other", "newTag": "7"}
        source = ["-k", overlay(tmp_path / "overlay", namespace=namespace, images=[change])]
    kubectl = ["kubectl", "--kubeconfig", kubeconfig, "--cache-dir", tmp_path / "cache"]
    run(*kubectl, "apply", "--server-side", "--warnings-as-errors", *source)
    # `kubectl wait` fails at once on a definition that has no conditions yet.
    assert any(succeeds(*kubectl, "wait", "--for=condition=Established", "--timeout=5s", "crd", "--all") for _ in range(50))

    kubectl += ["--namespace", namespace]
    pod = operator_pod([json.loads(run(*kubectl, "get", "deployment", "millrace", "-o", "json"))])
    (container,) = pod["containers"]
    fields = {"metadata.name": "operator-0", "metadata.namespace": namespace}
    environment = {
        each["name"]: each["value"] if "value" in each else fields[each["valueFrom"]["fieldRef"]["fieldPath"]] for each in container["env"]
    }
    token = run(*kubectl, "create", "token", pod["serviceAccountName"]).strip()
    write_kubeconfig(rootfs / "etc/kubeconfig", kubeconfig.parent, token)
    cluster = {
        "apiVersion": "millrace.dev/v1alpha1",
        "kind": "BrokerCluster",
        "metadata": {"name": "main"},
        "spec": {"replicas": 1, "storage": {"size": "1Gi"}},
    }
    run(*kubectl, "create", "-f", "-", input=json.dumps(cluster))

    with server(*contained(rootfs, *container["args"]), env={**environment, "KUBECONFIG": "/etc/kubeconfig"}) as wait_for:
        wait_for(lambda: succeeds(*kubectl, "get", "statefulset", "main"))
    assert run(*kubectl, "get", "statefulset", "main", "-o", "jsonpath={.spec.template.spec.containers[0].image}") == image
    assert run(*kubectl, "get", "lease", "millrace", "-o", "jsonpath={.spec.holderIdentity}").startswith("operator-0")


def test_the_workflows_pass_actionlint() -> None:
    run(os.environ["ACTIONLINT"], *(ROOT / ".github/workflows").iterdir(), cwd=ROOT)


def test_the_files_of_a_release_name_its_image(tmp_path: Path) -> None:
    run(ROOT / "charts/package", VERSION, "e2e.local:5000/team/millrace", tmp_path / "dist")
    image = f"e2e.local:5000/team/millrace:{VERSION}"
    chart = run("helm", "template", tmp_path / f"dist/millrace-{VERSION}.tgz", "--kube-version", "1.34.0")
    assert images(objects(chart)) == (image, image)
    assert (tmp_path / "dist/millrace.yaml").read_text() == PLAIN.read_text().replace(f"millrace:{VERSION}", image)


@pytest.mark.parametrize(
    ("version", "repository", "message"),
    [("99.0.0", "e2e.local/millrace", "does not have the version 99.0.0"), (VERSION, "/millrace", "is not HOST/PATH")],
)
def test_a_wrong_release_is_refused(version: str, repository: str, message: str, tmp_path: Path) -> None:
    assert message in refusal(ROOT / "charts/package", version, repository, tmp_path)
