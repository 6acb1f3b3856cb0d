"""Folders of labs with the reference, or a changed one, for clusters to run."""

from capstan.course.labs import handout
from capstan.course.labs.definition import shipped_lab

STUDENT = "ada"


def solution(parent, lab, **added):
    """Returns a new folder with the lab's reference. `added` has code for the end of a module, by its name."""
    lab = shipped_lab(str(lab))
    folder = parent / f"{lab.name}-{len(list(parent.iterdir()))}"
    handout.start(lab, STUDENT, folder)
    for file, text in lab.files("reference", lab.parameters_of(STUDENT)).items():
        (folder / file).write_text(f"{text}\n{added.pop(file.removesuffix('.py'), '')}")
    assert not added
    return folder


def parameter(lab, name):
    return shipped_lab(str(lab)).parameters_of(STUDENT)[name]


def workload(kind, name, replicas=None, container=None, **pod):
    containers = [{"name": name, "image": "nginx", "ports": [{"containerPort": 80}], **(container or {})}]
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": containers, **pod}}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name},
        "spec": spec | ({"replicas": replicas} if replicas else {}),
    }


def service(name, **spec):
    spec = {"selector": {"app": name}, "ports": [{"port": 80}], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}
