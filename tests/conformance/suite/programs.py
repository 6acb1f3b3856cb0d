"""Builds Kubernetes' test programs from Debian 12's source package, once, in a cache folder."""

import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ARCHIVE = "kubernetes_1.20.5+really1.20.2.orig.tar.gz"
GO = "1.16"
"""Later releases refuse the go.mod of this source."""
TARGETS = {
    "agnhost": ("build", "./test/images/agnhost"),
    "nnp": ("build", "./test/images/nonewprivs"),
    "sample-apiserver": ("build", "k8s.io/sample-apiserver"),
    "e2e.test": ("test", "-c", "-vet=off", "./test/e2e"),
}
EXEC_BY_KUBECTL = """_ = config
    words := []string{"exec", options.PodName, "--container=" + options.ContainerName}
    if options.Stdin != nil {
        words = append(words, "--stdin")
    }
    kubectl := NewKubectlCommand(options.Namespace, append(append(words, "--"), options.Command...)...).cmd
    kubectl.Stdin, kubectl.Stdout, kubectl.Stderr = options.Stdin, &stdout, &stderr
    err = kubectl.Run()"""
EDITS = (
    # The client of 1.20 speaks only raw SPDY, which Capstan does not serve. A current kubectl uses a WebSocket.
    ("framework/exec_util.go", r'err = execute\("POST".*', EXEC_BY_KUBECTL),
    # Since release 1.24 a service account gets no Secret, so the framework waits only for the account.
    ("framework/util.go", r"return len\(t\.Secrets\) > 0, nil", "return t != nil, nil"),
    # kubectl 1.37 no longer prints this field, which no kubelet sets any more.
    ("kubectl/kubectl.go", r'\t+\{"Kube-Proxy Version:"\},\n', ""),
    # The package lacks the generated copy of the manifests. They are read from --repo-root instead.
    ("e2e_test.go", r'.*/e2e/generated"\n|.*BindataFileSource\{[^}]*\}\)\n', ""),
    # These have no conformance tests, and would double the time of the build.
    ("e2e_test.go", r'\t_ ".*/e2e/(autoscaling|cloud|lifecycle.*|storage/external|ui|windows)"\n', ""),
    ("e2e.go", r'\t_ ".*/framework/providers/.*"\n', ""),
)
"""Each is a file below test/e2e, a pattern and its replacement. Only one changes the body of a test."""
KEPT = {"storage": ("subpath.go", "empty_dir_wrapper.go"), "instrumentation": ("events.go",)}
"""In these packages no other file has a conformance test."""


def build(cache):
    """Leaves the source in `cache`/source and the programs in `cache`/bin."""
    cache.mkdir(parents=True, exist_ok=True)
    recipe, stamp = hashlib.sha256(repr((ARCHIVE, TARGETS, EDITS, KEPT)).encode()).hexdigest(), cache / "built"
    with (cache / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if stamp.exists() and stamp.read_text() == recipe:
            return
        stamp.unlink(missing_ok=True)
        go = _go(cache)
        _unpack(_download(cache / "apt"), cache / "source")
        environment = os.environ | {"CGO_ENABLED": "0", "GOFLAGS": "-mod=vendor", "GOPROXY": "off", "GOGC": "400"}
        for name, (*verb, package) in TARGETS.items():
            print(f"Building {name} in {cache}. This happens once.", flush=True)
            flags = ["-trimpath", "-gcflags=all=-N -l", "-ldflags=-s -w", "-o", cache / "bin" / name]
            subprocess.run([go, *verb, *flags, package], cwd=cache / "source", env=environment, check=True)
        stamp.write_text(recipe)


def for_sources(text):
    """Turns a list of apt's repositories, in either of its formats, into the list of their source packages."""
    return re.sub(r"(?m)^deb(?=\s)", "deb-src", re.sub(r"(?m)^Types:.*", "Types: deb-src", text))


def _download(folder):
    """Asks the machine's repositories, with lists of its own, so that the machine's apt stays as it is."""
    for name in ("parts", "lists/partial"):
        (folder / name).mkdir(parents=True, exist_ok=True)
    for pattern in ("sources.list", "sources.list.d/*.list", "sources.list.d/*.sources"):
        for path in Path("/etc/apt").glob(pattern):
            (folder / "parts" / path.name).write_text(for_sources(path.read_text()))
    places = {"Etc::SourceList": os.devnull, "Etc::SourceParts": folder / "parts"}
    places |= {"State::Lists": folder / "lists", "Cache": folder}
    apt = ["apt-get", "-qq", *(f"-oDir::{name}={path}" for name, path in places.items())]
    subprocess.run([*apt, "update"])  # another repository than Debian's may have no sources
    status = subprocess.run([*apt, "source", "--download-only", "kubernetes"], cwd=folder).returncode
    if status or not (folder / ARCHIVE).exists():
        sys.exit(f"apt did not deliver {ARCHIVE}. Run this on Debian 12.")
    return folder / ARCHIVE


def _unpack(archive, source):
    shutil.rmtree(source, ignore_errors=True)
    source.mkdir()
    subprocess.run(["tar", "-xf", archive, "--strip-components=1", "--no-same-owner", "-C", source], check=True)
    for name, pattern, replacement in EDITS:
        path = source / "test/e2e" / name
        text, count = re.subn(pattern, replacement, path.read_text())
        assert count, f"{path} has no match for {pattern}"
        path.write_text(text)
    for package, kept in KEPT.items():
        for path in (source / "test/e2e" / package).glob("*.go"):
            if path.name not in kept:
                path.unlink()


def _go(cache):
    for go in filter(None, (shutil.which("go"), shutil.which(cache / "go/bin/go"))):
        if f" go{GO}" in subprocess.run([go, "version"], capture_output=True, text=True).stdout:
            return go
    if shutil.which("micromamba") is None:
        sys.exit(f"The suite needs Go {GO}. Put it on PATH, or install micromamba, which then fetches it.")
    channel = ["--override-channels", "--channel", "conda-forge"]
    subprocess.run(["micromamba", "create", "-qy", "--prefix", cache / "go", *channel, f"go-nocgo={GO}"], check=True)
    return cache / "go/bin/go"
