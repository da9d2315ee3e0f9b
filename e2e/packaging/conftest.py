"""The image that the tests share. `run` in this folder starts them."""

import shutil
from pathlib import Path

import pytest
from commands import IMAGE, MILLRACE, ROOT, run


@pytest.fixture(scope="session")
def archive(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("image") / "millrace.tar"
    run(ROOT / "charts/image/build", MILLRACE, IMAGE, path)
    return path


@pytest.fixture(scope="session")
def unpacked(archive: Path) -> Path:
    """The image's file system, as skopeo and tar extract it. Tests only read it."""
    blobs, folder = archive.with_name("blobs"), archive.with_name("rootfs")
    run("skopeo", "--insecure-policy", "copy", "--dest-decompress", f"oci-archive:{archive}", f"dir:{blobs}")
    folder.mkdir()
    layer = max(blobs.iterdir(), key=lambda blob: blob.stat().st_size)
    run("tar", "-xpf", layer, "-C", folder)
    return folder


@pytest.fixture
def rootfs(unpacked: Path, tmp_path: Path) -> Path:
    """The file system of one container."""
    return Path(shutil.copytree(unpacked, tmp_path / "container", symlinks=True))
