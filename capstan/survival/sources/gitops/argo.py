"""Turns the sources of an Argo CD Application into installations."""

import glob
import os
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path

from capstan.survival.application.model import Manifest, field_at
from capstan.survival.phrases import distinct
from capstan.survival.sources import charts
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.gitops import kustomize
from capstan.survival.sources.gitops.checkout import Checkout, below, files_of_values, published_chart
from capstan.survival.sources.gitops.declarations import (
    BY_HAND,
    known_fields,
    mapping,
    mapping_in,
    mappings,
    text_of,
    texts,
    unreadable,
)
from capstan.survival.sources.gitops.model import Declared, has_objects
from capstan.survival.sources.kustomizations import file_in
from capstan.survival.sources.rendering import Capabilities
from cluster.api.meta import Object, annotations_of, name_of
from cluster.api.patching.patch import merge
from cluster.api.version import RELEASE
from cluster.base.documents.reader import read_text
from cluster.base.files.listing import entries, matching

_OF_APPLICATION = (
    *("source", "sources", "destination", "project", "syncPolicy", "ignoreDifferences", "info"),
    "revisionHistoryLimit",
)
_OF_SOURCE = ("repoURL", "targetRevision", "path", "chart", "ref", "name", "helm", "kustomize", "directory")
_OF_HELM = (
    *("releaseName", "namespace", "valueFiles", "ignoreMissingValueFiles", "values", "valuesObject", "parameters"),
    *("kubeVersion", "apiVersions", "version", "passCredentials", "skipCrds", "skipTests", "skipSchemaValidation"),
)
_SAME_IN_KUSTOMIZE = ("namePrefix", "nameSuffix", "namespace", "commonAnnotations")
_OF_KUSTOMIZE = (
    *("images", "replicas", "patches", "components", "ignoreMissingComponents", "commonLabels", "labelWithoutSelector"),
    *("labelIncludeTemplates", "forceCommonLabels", "forceCommonAnnotations", "version", "kubeVersion", "apiVersions"),
    *("commonAnnotationsEnvsubst", *_SAME_IN_KUSTOMIZE),
)
_NOT_INSTALLED = {"Skip", "SyncFail", "PreDelete", "PostDelete"}


def of_application(declaration: Manifest, checkout: Checkout, usual: Helm) -> list[Declared]:
    """Returns the last source first, since its objects replace those of the others. Raises UsageError."""
    spec = known_fields(declaration.object.get("spec"), "spec", _OF_APPLICATION)
    sources = mappings(spec, "sources") or [mapping(spec.get("source"), "spec.source")]
    namespace = text_of(field_at(spec, "destination").get("namespace")) or usual.namespace
    found = []
    for number, source in enumerate(sources):
        if source.get("ref") and not source.get("path") and not source.get("chart"):
            continue
        top, path = _locate(source, checkout)
        plain = Declared(
            declaration, top, path, namespace, capabilities=usual.capabilities, steps=[_installed], number=number
        )
        found.append(_of_source(plain, source, checkout))
    return found[::-1]


def _locate(source: Object, checkout: Checkout) -> tuple[Path, Path]:
    url, revision, path = (text_of(source.get(name)) for name in ("repoURL", "targetRevision", "path"))
    if not url:
        raise unreadable("it has no repoURL")
    name = text_of(source.get("chart"))
    if url.startswith("oci://") and path == ".":  # the address is that of the chart itself
        url, _, name = url.rpartition("/")
    if name:
        chart = published_chart(url if "://" in url else f"oci://{url}", name, revision)
        return chart, chart
    top = checkout.top_of(url, revision, path)
    if not os.path.isdir(folder := below(top, path)):
        raise unreadable(f"its folder {path} does not exist")
    return top, folder


def _of_source(plain: Declared, source: Object, checkout: Checkout) -> Declared:
    for name in (".argocd-source.yaml", f".argocd-source-{name_of(plain.declaration.object)}.yaml"):
        if os.path.isfile(file := below(plain.top, name, plain.path)):
            source = merge(source, mapping_in(read_text(file), str(file)))
    if source.get("plugin") is not None:
        raise unreadable(f"a plugin of Argo CD renders {plain.path}", BY_HAND)
    known_fields(source, "source", _OF_SOURCE)
    directory = known_fields(source.get("directory"), "directory", ("recurse", "include", "exclude", "jsonnet"))
    is_directory = any(directory.values())
    is_chart = (
        charts.is_chart(plain.path) and not is_directory and not source.get("kustomize") and not file_in(plain.path)
    )
    if source.get("helm") or is_chart:
        return _of_chart(plain, known_fields(source.get("helm"), "helm", _OF_HELM), source, checkout)
    if source.get("kustomize") or (file_in(plain.path) and not is_directory):
        options = known_fields(source.get("kustomize"), "kustomize", _OF_KUSTOMIZE)
        if not file_in(plain.path):
            raise unreadable(f"{plain.path} has no kustomization")
        capabilities = _capabilities(options, plain.capabilities)
        edits = _edits(options, plain.path, lambda text: _expanded(text_of(text), plain, source))
        return replace(plain, entries=[plain.path], edits=edits, capabilities=capabilities)
    return replace(plain, entries=list(_files(plain.path, directory)))


def _of_chart(plain: Declared, options: Object, source: Object, checkout: Checkout) -> Declared:
    obj = plain.declaration.object
    paths = [_path_of_values(name, plain, source, checkout) for name in texts(options, "valueFiles")]
    named = {path for _, path in paths}
    # A file counts once, and where it is named rather than where a pattern finds it.
    files = distinct(file for top, path in paths for file in _matching(top, path) if file == path or file not in named)
    settings: list[str] = []
    strings: list[str] = []
    for parameter in mappings(options, "parameters"):
        value = _expanded(text_of(parameter.get("value")), plain, source)
        chosen = strings if parameter.get("forceString") else settings
        chosen.append(charts.assignment(text_of(parameter.get("name")), value))
    helm = Helm(
        text_of(options.get("releaseName")) or name_of(obj),
        text_of(options.get("namespace")) or plain.namespace,
        files_of_values(files, may_be_missing=bool(options.get("ignoreMissingValueFiles"))),
        settings,
        strings=strings,
        capabilities=_capabilities(options, plain.capabilities),
        skips_schema=bool(options.get("skipSchemaValidation")),
    )
    where = f"spec.sources[{plain.number}].helm" if obj["spec"].get("sources") else "spec.source.helm"
    if options.get("values") and not options.get("valuesObject"):
        field = f"{where}.values"
        return replace(plain, helm=helm, values=mapping_in(options["values"], field), values_field=field)
    field = f"{where}.valuesObject"
    return replace(plain, helm=helm, values=mapping(options.get("valuesObject"), field), values_field=field)


def _path_of_values(name: str, plain: Declared, source: Object, checkout: Checkout) -> tuple[Path, Path]:
    """Returns the top of a repository, and the file or pattern in it."""
    if "://" in name:
        raise unreadable("one of its files of values is an address", BY_HAND)
    top, start = plain.top, plain.path
    if re.match(r"\$(?!\{|ARGOCD_)", name):
        ref, _, name = name[1:].partition("/")
        named = [each for each in mappings(plain.declaration.object["spec"], "sources") if each.get("ref") == ref]
        if not named:
            raise unreadable(f"none of its sources has the ref {ref}")
        url, revision = text_of(named[0].get("repoURL")), text_of(named[0].get("targetRevision"))
        top = start = checkout.top_of(url, revision, _expanded(name, plain, source).partition("/")[0])
    return top, below(top, _expanded(name, plain, source), start)


def _matching(top: Path, file: Path) -> list[Path]:
    found = [] if os.path.exists(file) else sorted(glob.glob(str(file), recursive=True))
    return [below(top, os.path.relpath(each, top)) for each in found] or [file]


def _expanded(text: str, plain: Declared, source: Object) -> str:
    """Replaces the variables of Argo CD's build environment. A commit only ever names an image, so zeros do for it."""
    variables = {
        "NAME": name_of(plain.declaration.object),
        "NAMESPACE": plain.namespace,
        "PROJECT_NAME": plain.declaration.object["spec"].get("project"),
        "SOURCE_PATH": source.get("path"),
        "SOURCE_REPO_URL": source.get("repoURL"),
        "SOURCE_TARGET_REVISION": source.get("targetRevision"),
        "REVISION": "0" * 40,
        "REVISION_SHORT": "0" * 7,
        "REVISION_SHORT_8": "0" * 8,
    }
    known = {f"ARGOCD_APP_{name}": value for name, value in variables.items()}
    known |= {"$": "$", "KUBE_VERSION": (plain.capabilities.kube_version or RELEASE).removeprefix("v")}
    return re.sub(r"\$(\{)?([$\d]|\w+)(?(1)\})", lambda match: text_of(known.get(match[2])), text)


def _capabilities(options: Object, usual: Capabilities) -> Capabilities:
    version = text_of(options.get("kubeVersion")) or usual.kube_version
    return Capabilities(version, (*usual.api_versions, *texts(options, "apiVersions")))


def _edits(options: Object, folder: Path, expanded: Callable[[object], str]) -> Object:
    edits: Object = {name: options.get(name) for name in _SAME_IN_KUSTOMIZE}
    edits["patches"] = kustomize.patches_in(options)
    edits["images"] = [_image(expanded(text)) for text in texts(options, "images")]
    if options.get("commonAnnotationsEnvsubst"):
        annotations = mapping(options.get("commonAnnotations"), "commonAnnotations")
        edits["commonAnnotations"] = {name: expanded(value) for name, value in annotations.items()}
    edits["replicas"] = list(map(_replicas, mappings(options, "replicas")))
    edits["components"] = texts(options, "components")
    if options.get("ignoreMissingComponents"):
        edits["components"] = [path for path in edits["components"] if os.path.exists(folder / path)]
    if labels := {name: expanded(text) for name, text in mapping(options.get("commonLabels"), "commonLabels").items()}:
        in_selectors, in_templates = not options.get("labelWithoutSelector"), bool(options.get("labelIncludeTemplates"))
        edits["labels"] = [{"pairs": labels, "includeSelectors": in_selectors, "includeTemplates": in_templates}]
    return {name: value for name, value in edits.items() if value}


def _replicas(entry: Object) -> Object:
    count = text_of(entry.get("count"))
    return {**entry, "count": int(count)} if count.isdecimal() else entry


def _image(text: str) -> Object:
    """Reads [OLD=]NAME[:TAG][@DIGEST]."""
    old, _, new = text.rpartition("=")
    tagged, _, digest = new.partition("@")
    name = re.sub(r":[^/:]*$", "", tagged)
    fields = {"name": old or name, "newName": old and name, "newTag": tagged[len(name) + 1 :], "digest": digest}
    return {key: value for key, value in fields.items() if value}


def _files(folder: Path, options: Object) -> Iterator[Path]:
    for file in matching(folder, "**/*") if options.get("recurse") else entries(folder):
        inner = file.relative_to(folder)
        if ".capstan" in inner.parts or _fits(str(inner), text_of(options.get("exclude"))):
            continue
        if not _fits(str(inner), text_of(options.get("include")) or "*"):
            continue
        if file.suffix == ".jsonnet":
            raise unreadable(f"{file} is written in Jsonnet", BY_HAND)
        is_manifest = file.suffix in (".yaml", ".yml", ".json") and has_objects(file)
        if is_manifest and "+argocd:skip-file-rendering" not in read_text(file):
            yield file


def _fits(path: str, pattern: str) -> bool:
    """A star also matches a slash here, and braces hold alternatives."""
    if braces := re.fullmatch(r"(.*)\{([^{}]*)\}(.*)", pattern):
        return any(_fits(path, braces[1] + each + braces[3]) for each in braces[2].split(","))
    return fnmatchcase(path, pattern)


def _installed(found: list[Manifest]) -> list[Manifest]:
    return [each for each in found if _is_installed(each.object)]


def _is_installed(obj: Object) -> bool:
    hooks = set(re.findall(r"\w+", text_of(annotations_of(obj).get("argocd.argoproj.io/hook"))))
    return not hooks or not hooks <= _NOT_INSTALLED
