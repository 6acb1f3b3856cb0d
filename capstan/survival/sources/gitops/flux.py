"""Turns Flux's Kustomization and HelmRelease into installations."""

import hashlib
import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import partial, reduce
from pathlib import Path

from capstan.survival.application import stand_ins
from capstan.survival.application.model import Manifest, Ref, field_at
from capstan.survival.application.unread import Unread
from capstan.survival.sources import charts
from capstan.survival.sources.chart_values import VALUES, keys_in
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.gitops import kustomize
from capstan.survival.sources.gitops.checkout import below, files_of_values, matches, published_chart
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
from capstan.survival.sources.gitops.model import Declared, Step, has_objects
from capstan.survival.sources.gitops.references import References, ref_to
from capstan.survival.sources.gitops.substitution import Substitution
from capstan.survival.sources.kustomizations import file_in
from cluster.api.meta import Object, annotations_of, name_of, namespace_of
from cluster.api.patching.patch import merge
from cluster.base.documents.reader import read_text
from cluster.base.files.listing import entries

_OF_RECONCILING = (
    *("interval", "retryInterval", "timeout", "suspend", "dependsOn", "serviceAccountName", "kubeConfig", "prune"),
    *("deletionPolicy", "force", "wait", "waitStrategy", "healthChecks", "healthCheckExprs", "validation"),
    *("decryption", "upgrade", "rollback", "uninstall", "test", "driftDetection", "maxHistory", "storageNamespace"),
    *("persistentClient", "reconcileStrategy", "verify", "ignore", "buildMetadata", "postRenderStrategy"),
)
"""These fields say when and how objects are applied, and change nothing that a fault could show."""
_OF_PATCHING = ("patches", "patchesStrategicMerge", "patchesJson6902", "images")
_OF_KUSTOMIZATION = (
    *("sourceRef", "path", "targetNamespace", "namePrefix", "nameSuffix", "components", "ignoreMissingComponents"),
    *("postBuild", "commonMetadata", *_OF_PATCHING, *_OF_RECONCILING),
)
_OF_RELEASE = (
    *("chart", "chartRef", "releaseName", "targetNamespace", "values", "valuesFrom", "postRenderers", "install"),
    *("commonMetadata", *_OF_RECONCILING),
)
_OF_CHART = ("chart", "version", "sourceRef", "valuesFile", "valuesFiles", "ignoreMissingValuesFiles", *_OF_RECONCILING)
_OF_POST_BUILD = ("substitute", "substituteFrom", "substituteStrategy")
_ALWAYS_IGNORED = (".git", ".github", ".circleci", ".capstan", ".sops.yaml", ".flux.yaml")
_NAME_IT = "name a file that has it in plain text, beside the other paths"


def of_kustomization(declaration: Manifest, references: References, usual: Helm) -> Declared:
    """Raises UsageError."""
    spec = known_fields(declaration.object.get("spec"), "spec", _OF_KUSTOMIZATION)
    source = ref_to(field_at(spec, "sourceRef"), declaration.object)
    top, folder = _in_source(source, text_of(spec.get("path")), references)
    components = texts(spec, "components")
    if spec.get("ignoreMissingComponents"):
        components = [path for path in components if os.path.exists(folder / path)]
    edits = {
        "namespace": spec.get("targetNamespace"),
        "namePrefix": spec.get("namePrefix"),
        "nameSuffix": spec.get("nameSuffix"),
        "components": components,
        **_patching(spec),
    }
    ignored = text_of(field_at(references.find(source), "spec").get("ignore"))
    rules = [(top, rule) for rule in _ALWAYS_IGNORED]
    for above in reversed(folder.relative_to(top).parents):
        rules += _rules_in(top / above)
    declared = Declared(
        declaration,
        top,
        folder,
        usual.namespace,
        entries=list(_entries(folder, rules, [(top, rule) for rule in ignored.splitlines()])),
        edits={name: value for name, value in edits.items() if value},
        capabilities=usual.capabilities,
        steps=[*_common_metadata(spec), _applied],
        merges_images=True,
    )
    return _with_variables(declared, references)


def of_release(declaration: Manifest, references: References, usual: Helm) -> Declared:
    """Raises UsageError."""
    obj = declaration.object
    spec = known_fields(obj.get("spec"), "spec", _OF_RELEASE)
    top, chart, files = _chart_of(obj, references)
    namespace = text_of(spec.get("targetNamespace")) or namespace_of(obj)
    inline = [_without_defaults(chart, files)] if files else []
    skips = bool(field_at(spec, "install").get("disableSchemaValidation"))
    helm = Helm(release_name(obj), namespace, files, inline=inline, capabilities=usual.capabilities, skips_schema=skips)
    steps: list[Step] = [_without_hooks] if field_at(spec, "install").get("disableHooks") else []
    for renderer in mappings(spec, "postRenderers"):
        known_fields(renderer, "postRenderers", ("kustomize",))
        edits = _patching(known_fields(renderer.get("kustomize"), "postRenderers.kustomize", _OF_PATCHING))
        steps.append(partial(kustomize.post_render, edits, chart, namespace))
    steps += _common_metadata(spec)
    lacks = []
    for entry in mappings(spec, "valuesFrom"):
        if with_values := _with_values(helm, entry, ref_to(entry, obj), references):
            helm = with_values
        else:
            lacks.append(_lack(ref_to(entry, obj), declaration))
    values = mapping(spec.get("values"), "spec.values")
    return Declared(declaration, top, chart, namespace, helm, values, "spec.values", steps=steps, lacks=lacks)


def release_name(release: Object) -> str:
    spec = field_at(release, "spec")
    usual = "-".join(filter(None, (text_of(spec.get("targetNamespace")), name_of(release))))
    name = text_of(spec.get("releaseName")) or usual
    if len(name) <= charts.LONGEST_RELEASE:
        return name
    return f"{name[:40]}-{hashlib.sha256(name.encode()).hexdigest()[:12]}"


# ── sources ──────────────────────────────────────────────────────────────────────────────────────────────────


def _in_source(source: Ref, path: str, references: References) -> tuple[Path, Path]:
    """Returns the top of a repository, and the path in it. Flux's first source is often in no file."""
    if source.kind == "ExternalArtifact":
        source, path = _before_generator(source, path, references)
    spec = field_at(references.find(source), "spec")
    known_fields({"include": spec.get("include")}, "its source's spec", ())
    revisions = map(field_at(spec, "ref").get, ("commit", "name", "semver", "tag", "branch"))
    revision = text_of(next(filter(None, revisions), ""))
    url = text_of(spec.get("url") or spec.get("endpoint"))
    if source.name == "flux-system":
        url = ""  # `flux bootstrap` writes this one into the repository that it names
    elif not url and not path.strip("./"):
        raise unreadable(f"its {source.kind} {source.name} was not found", _NAME_IT)
    top = references.checkout.top_of(url, revision, path)
    if not os.path.exists(found := below(top, path)):
        raise unreadable(f"its path {path} does not exist")
    return top, found


def _before_generator(artifact: Ref, path: str, references: References) -> tuple[Ref, str]:
    """Returns the source and the path there, if an ArtifactGenerator only cuts the artifact out of one folder."""
    for generator in references.of_kind("ArtifactGenerator"):
        spec = field_at(generator, "spec")
        sources = {f"@{each.get('alias')}": ref_to(each, generator) for each in mappings(spec, "sources")}
        own = [each for each in mappings(spec, "artifacts") if each.get("name") == artifact.name]
        origins = {_origin_of(copy) for each in own for copy in mappings(each, "copy")}
        if len(origins) == 1:
            alias, _, folder = origins.pop().partition("/")
            if alias in sources:
                return sources[alias], f"{folder}/{path}"
    raise unreadable(f"its ExternalArtifact {artifact.name} is no folder of a repository", BY_HAND)


def _origin_of(copy: Object) -> str:
    """Returns "@repo/apps" for a copy from "@repo/apps/base/**" to "@artifact/base/", and "" if files move."""
    known_fields(copy, "its artifact's copy", ("from", "to"))
    ending = text_of(copy.get("to")).removeprefix("@artifact").rstrip("/") + "/**"
    origin = text_of(copy.get("from"))
    return origin.removesuffix(ending) if origin.endswith(ending) else ""


def _chart_of(release: Object, references: References) -> tuple[Path, Path, list[str]]:
    """Returns the top of the chart's repository, the chart, and its files of values."""
    owner, template = release, known_fields(field_at(release, "spec").get("chart"), "spec.chart", ("metadata", "spec"))
    if named := field_at(release, "spec", "chartRef"):
        owner = template = _required(ref_to(named, release), references)
    if owner["kind"] == "OCIRepository":
        chart = _in_registry(field_at(owner, "spec"))
        return chart, chart, []
    spec = known_fields(template.get("spec"), "spec.chart.spec", _OF_CHART)
    name, source = text_of(spec.get("chart")), ref_to(field_at(spec, "sourceRef"), owner)
    if not name:
        raise unreadable("it names no chart")
    if source.kind == "HelmRepository":
        url = text_of(field_at(_required(source, references), "spec").get("url"))
        top = chart = published_chart(url, name, text_of(spec.get("version")))
    else:
        top, chart = _in_source(source, name, references)
    files = [below(top, file) for file in (text_of(spec.get("valuesFile")), *texts(spec, "valuesFiles")) if file]
    return top, chart, files_of_values(files, may_be_missing=bool(spec.get("ignoreMissingValuesFiles")))


def _in_registry(spec: Object) -> Path:
    repository, _, name = text_of(spec.get("url")).rstrip("/").rpartition("/")
    ref = known_fields(spec.get("ref"), "its source's ref", ("digest", "semver", "tag"))
    if ref.get("digest"):
        return published_chart(repository, f"{name}@{ref['digest']}", "")
    version = text_of(ref.get("semver") or ref.get("tag"))
    return published_chart(repository, name, "" if version == "latest" else version)


def _required(ref: Ref, references: References) -> Object:
    if found := references.find(ref):
        return found
    raise unreadable(f"the {ref.kind} {ref.name}, which says where its chart is, was not found", _NAME_IT)


def _entries(folder: Path, rules: Sequence[tuple[Path, str]], overriding: Sequence[tuple[Path, str]]) -> Iterator[Path]:
    """Yields what Flux lists in the kustomization that it makes for a folder without one."""
    if file_in(folder):
        yield folder
        return
    rules = [*rules, *_rules_in(folder)]
    for entry in entries(folder):
        if entry.is_dir() and not entry.is_symlink() and not file_in(entry):
            yield from _entries(entry, rules, overriding)
        elif _is_ignored(entry, [*rules, *overriding]):
            continue
        elif file_in(entry) or (entry.suffix in (".yaml", ".yml") and has_objects(entry)):
            yield entry


def _rules_in(folder: Path) -> list[tuple[Path, str]]:
    file = folder / ".sourceignore"
    return [(folder, line) for line in read_text(file).splitlines()] if os.path.isfile(file) else []


def _is_ignored(path: Path, rules: Sequence[tuple[Path, str]]) -> bool:
    """The rules are those of .gitignore, each with its folder. The last one that fits decides."""
    for folder, rule in reversed(rules):
        pattern = rule.strip().removeprefix("!").rstrip("/")
        inner = path.relative_to(folder)
        if any(_fits(each, pattern) for each in (inner, *inner.parents[:-1])):
            return not rule.startswith("!")
    return False


def _fits(path: Path, pattern: str) -> bool:
    if "/" not in pattern:
        return fnmatchcase(path.name, pattern)
    if "**" in pattern:
        whole = f"/{pattern.lstrip('/')}"
        return fnmatchcase(f"/{path}", whole) or fnmatchcase(f"/{path}", whole.replace("/**/", "/"))
    return matches(str(path), pattern.lstrip("/"))


# ── values and variables ─────────────────────────────────────────────────────────────────────────────────────


def _with_variables(declared: Declared, references: References) -> Declared:
    obj = declared.declaration.object
    post_build = known_fields(field_at(obj, "spec").get("postBuild"), "postBuild", _OF_POST_BUILD)
    variables: dict[str, str | None] = {}
    missing = []
    for entry in mappings(post_build, "substituteFrom"):
        data = references.data(ref_to(entry, obj))
        variables |= data or {}
        if data is None and not entry.get("optional"):
            missing.append(ref_to(entry, obj))
    variables |= {name: text_of(value) for name, value in mapping(post_build.get("substitute"), "substitute").items()}
    if not variables and not missing and post_build.get("substituteStrategy") != "Always":
        return declared
    variables = {name: value and value.replace("\n", "") for name, value in variables.items()}
    # A Secret is in no repository, and is stood in for as those of pods are.
    secrets = [ref for ref in missing if ref.kind == "Secret"]
    for ref in secrets:
        references.checkout.remarks.append(f"Variables of the Secret {ref.name} got their defaults or stand-ins.")
    lacks = [_lack(ref, declared.declaration) for ref in missing if ref not in secrets]
    return replace(declared, steps=[Substitution(variables, not missing), *declared.steps], lacks=lacks)


def _with_values(helm: Helm, entry: Object, ref: Ref, references: References) -> Helm | None:
    """Adds one entry of `valuesFrom`. Returns None if its values are not known."""
    known_fields(entry, "valuesFrom", ("kind", "name", "valuesKey", "targetPath", "optional", "literal"))
    data, target = references.data(ref) or {}, text_of(entry.get("targetPath"))
    key = text_of(entry.get("valuesKey")) or VALUES
    if key not in data and entry.get("optional"):
        return helm
    text = data.get(key)
    if text is None and target and ref.kind == "Secret":
        references.checkout.remarks.append(f"The value {target} from the Secret {ref.name} got a stand-in.")
        text = stand_ins.VALUE
    if text is None:
        return None
    if target and entry.get("literal"):
        escaped = re.sub(r"[\\,{]", r"\\\g<0>", text)
        return replace(helm, strings=(*helm.strings, f"{target}={escaped}"))
    if target and text[:1] in ("'", '"') and text.endswith(text[0]):
        return replace(helm, strings=(*helm.strings, charts.assignment(target, text[1:-1])))
    if target:
        return replace(helm, settings=(*helm.settings, charts.assignment(target, text)))
    values = mapping_in(text, f"the text in {ref.kind} {ref.name}")
    if ref.kind == "Secret":
        references.secret_values += [value for _, value in keys_in(values) if isinstance(value, str)]
    return replace(helm, inline=(*helm.inline, values))


def _lack(ref: Ref, user: Manifest) -> Unread:
    title = f"{user.object['kind']} {name_of(user.object)}"
    reason = f"it is missing or encrypted, so {title} was rendered without its values"
    return Unread(user.source, reason, _NAME_IT, object="/".join(ref), place=user.place_of(""))


def _without_defaults(chart: Path, files: Sequence[str]) -> Object:
    """Returns values that remove the defaults which the files lack, since `valuesFiles` replace values.yaml."""

    def removing(defaults: Object, kept: Object) -> Object:
        both = [name for name in kept if isinstance(kept[name], dict)]
        inner = {name: removing(field_at(defaults, name), kept[name]) for name in both}
        return {name: None for name in defaults if name not in kept and defaults[name] is not None} | inner

    merged = reduce(merge, (mapping_in(read_text(Path(file)), file) for file in files))
    return removing(charts.description(chart, VALUES), merged)


# ── changes of rendered objects ──────────────────────────────────────────────────────────────────────────────


def _patching(fields: Object) -> Object:
    return {"patches": kustomize.patches_in(fields), "images": mappings(fields, "images")}


def _common_metadata(spec: Object) -> list[Step]:
    common = known_fields(spec.get("commonMetadata"), "commonMetadata", ("labels", "annotations"))
    change = {"metadata": {name: mapping(value, name) for name, value in common.items() if value}}
    return [lambda found: [replace(each, object=merge(each.object, change)) for each in found]] if common else []


def _applied(manifests: list[Manifest]) -> list[Manifest]:
    policy = "kustomize.toolkit.fluxcd.io/ssa"
    return [each for each in manifests if text_of(annotations_of(each.object).get(policy)).lower() != "ignore"]


def _without_hooks(manifests: list[Manifest]) -> list[Manifest]:
    return [manifest for manifest in manifests if "helm.sh/hook" not in annotations_of(manifest.object)]
