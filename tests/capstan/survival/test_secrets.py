"""No output of `survive` shows a secret value, unless it is a file that needs the value and says so."""

import json
import random
import subprocess  # noqa: TID251  # only git itself can say whether a diff applies
import textwrap
from pathlib import Path

import pytest
import yaml

from capstan.cli.main import main
from capstan.cli.terminal import filtering
from capstan.survival.application.intake import take_in
from capstan.survival.command import request
from capstan.survival.command.settings_files import read_baseline
from capstan.survival.patches import hunks
from capstan.survival.patches.editor import Editor
from capstan.survival.patches.literals import literals_in
from capstan.survival.report.result import Survival
from capstan.survival.sources.output_filter import WARNING, OutputFilter
from capstan.survival.sources.reading import Sources
from capstan.survival.trials.cells import Cell
from capstan.survival.trials.executor import Step
from tests import secret_search
from tests.capstan.survival.applications import deployment, obj, service
from tests.capstan.survival.test_diff import guard, in_pod, two, write
from tests.kubernetes_binaries import require_kubernetes
from tests.secret_search import encoded, has_value

APP = yaml.safe_dump_all([service(), deployment(replicas=1)])
SECRET = "---\napiVersion: v1\nkind: Secret\nmetadata: {name: login}\n"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def quoting_study(monkeypatch):
    """Replaces the runs by a study that quotes its addresses wherever it can."""

    def study(application, options, bench, *_):
        said = " ".join(options.urls)
        bench.keep("kill.yaml", yaml.safe_dump({"path": said}))
        bench.keep("kill.log", said)
        bench.report(Step(1, 1, "a pod is killed", {}, said))
        return Survival("sim", 10.0, False, {"web": said}, {"rollout": {"web": Cell(problem=said)}}, (), {}, (said,))

    monkeypatch.setattr(request, "study", study)


def git_apply(diff):
    subprocess.run(["git", "apply"], input=diff.encode(), check=True)


def applied_diff(path, *wishes, **options):
    sources = Sources([path], **options)
    draft = Editor(sources, take_in(sources.read())[0]).draft(wishes)
    assert not draft.left_out
    diff = sources.output.file("mend.diff", draft.diff)
    git_apply(diff)
    return diff


def write_chart():
    require_kubernetes("helm")
    write("web/Chart.yaml", "apiVersion: v2\nname: web\nversion: 1.0.0\n")
    write("web/values.yaml", "replicas: 1\npin: ''\n")
    template = APP.replace("replicas: 1", "replicas: {{ .Values.replicas }}") + SECRET
    write("web/templates/app.yaml", template + "stringData: {a: '{{ .Values.pin }}', b: 'db/{{ .Values.part }}'}\n")


def files_with_values():
    found = [file for file in Path("answer").iterdir() if has_value(file.read_bytes())]
    assert all(file.read_text().startswith(WARNING) and not file.stat().st_mode & 0o077 for file in found)
    names = sorted(file.name for file in found)
    assert json.loads(Path("answer/survive.json").read_text())["filesWithSecrets"] == names
    return names


@pytest.mark.parametrize(
    "ending",
    [
        "stringData:\n  a: Qz7\n",
        "stringData:\n  a: Qz7",
        "data: {a: Qz7x}\ntype: Opaque\n",
        "stringData:\n  a: >\n    one\n    Qz7\n",
        "stringData:\n  a: b\n  # was Qz7\n",
        "type: Opaque\n# password: Qz7\n",
        "stringData:\r\n  a: Qz7\r\n",
    ],
)
def test_the_context_of_a_diff_stops_at_a_secret(ending):
    write("app.yaml", APP + SECRET + ending)
    diff = applied_diff("app.yaml", two(), guard())
    assert ("Qz7" in diff, WARNING in diff) == (False, False)
    assert list(yaml.safe_load_all(Path("app.yaml").read_text()))[-1]["kind"] == "PodDisruptionBudget"


HEAD = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: nginx
"""
CARRIERS = [
    "env:\n- {name: A, value: Qz7}",
    "env:\n- name: A\n  value: >\n    name: Qz7",
    "env:\n- name: A\n  value: '77'  # Qz7",
    "args: [a,\n  Qz7]",
    "command:\n- Qz7",
    "readinessProbe: {exec: {command: [ping, -pQz7]}}",
    "readinessProbe: {httpGet: {port: 80, path: /ready/Qz7}}",
    "readinessProbe: {httpGet: {port: 80, httpHeaders: [{name: A, value: Qz7}]}}",
    "stdin: false\n# the login is Qz7\ntty: false",
]


def patched(**container):
    return in_pod("patched", {"containers": [{"name": "web", **container}]})


@pytest.mark.parametrize("carrier", CARRIERS)
@pytest.mark.parametrize("tool", [["git", "apply"], ["patch", "-p1"]], ids=["git", "patch"])
def test_the_context_of_a_diff_has_no_literal_value_whatever_it_is_called(carrier, tool):
    write("app.yaml", HEAD + textwrap.indent(carrier, " " * 8) + "\n---\n" + yaml.safe_dump(service()))
    sources = Sources(["app.yaml"])
    draft = Editor(sources, take_in(sources.read())[0]).draft(
        [patched(lifecycle={"preStop": {"sleep": {"seconds": 5}}})]
    )
    diff = sources.output.file("mend.diff", draft.diff)
    assert ("Qz7" in diff, sources.output.files_with_secrets) == (False, set())
    subprocess.run(tool, input=diff.encode(), check=True)
    (container,) = next(yaml.safe_load_all(Path("app.yaml").read_text()))["spec"]["template"]["spec"]["containers"]
    assert container["lifecycle"] == {"preStop": {"sleep": {"seconds": 5}}}


@pytest.mark.parametrize(
    ("written", "change"),
    [
        ("readinessProbe: {exec: {command: [Qz7]}}", {"livenessProbe": {"exec": {"command": ["Qz7"]}}}),
        ("readinessProbe: {exec: {command: [Qz7]}, periodSeconds: 30}", {"readinessProbe": {"periodSeconds": 5}}),
        ("imagePullPolicy: Always\nargs: [Qz7]", {"imagePullPolicy": "IfNotPresent"}),
        ("stdin: false\n# - {name: A, value: Qz7}", {"stdin": True}),
    ],
    ids=["copied", "changed", "below a change", "switched off"],
)
def test_a_diff_that_needs_a_literal_value_is_named(written, change):
    write("app.yaml", HEAD + textwrap.indent(written, " " * 8) + "\n")
    diff = applied_diff("app.yaml", patched(**change))
    assert ("Qz7" in diff, diff.startswith(WARNING)) == (True, True)


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ("replicas: 1\ndb: {name: Qz7}\npin: 123456\nport: 8080\nresources: {cpu: 100m}\n", {1, 2}),
        ("apiVersion: v1\nkind: A\nmetadata:\n  name: &a Qz7\nspec:\n  args: [*a]\n  login: Qz7\n", {3, 6}),
        ("resources: [app.yaml, ../base]\nbases: ['https://Qz7.invalid/a']\n", {1}),
        ('name: {{ include "web.name" . }}\nenv:\n{{- if .Values.a }}\n- name: A\n  value: Qz7\n{{- end }}\n', {4}),
        ('replicas: {{ .Values.a }}\nargs:\n- {{ default "Qz7" .Values.b }}\n- "1"\nimage: nginx\n', {2, 3}),
        ("name: {{ .Values.a }}\nscript: |\n  name: Qz7\nports:\n- containerPort: 8080\n", {2}),
    ],
    ids=["values", "a custom resource", "a kustomization", "a template", "a default", "a block"],
)
def test_the_lines_of_a_file_that_could_be_secret(text, lines):
    assert {number for literal in literals_in(text) for number in literal.lines} == lines


def test_git_applies_hunks_whichever_lines_are_secret():
    draw, diff, wanted = random.Random(0), "", {}
    for number in range(300):
        old = [f"{draw.randrange(6)}\n" for _ in range(draw.randrange(1, 12))]
        new = [draw.choice([line, line, line, "x\n", f"{line}y\n", f"z\n{line}", ""]) for line in old]
        before = "".join(old).removesuffix(draw.choice(["", "", "\n"]))
        wanted[f"f{number}"] = after = "".join(new) or "x\n"
        write(f"f{number}", before)
        if found := hunks.hunks_of(before, after, draw.sample(range(12), 6)):
            diff += f"--- a/f{number}\n+++ b/f{number}\n" + "".join(map(hunks.text_of, found))
    git_apply(diff)
    assert {name: Path(name).read_text() for name in wanted} == wanted


@pytest.mark.slow
def test_the_literals_of_a_generator_stay_out_of_the_diff():
    require_kubernetes("kubectl")
    write("k/app.yaml", APP)
    write("k/kustomization.yaml", "resources: [app.yaml]\nsecretGenerator:\n- name: login\n  literals: [a=Qz7]\n")
    assert "Qz7" not in applied_diff("k", two(), guard())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("values", "edited", "is_needed"),
    [
        (["replicas: 1\n", "pin: Qz7\n", "other: 1\n"], "0.yaml", False),
        (["other: 1\n", "pin: Qz7\nmore: 1\n"], "0.yaml", False),
        (["pin: Qz7\n"], "web/values.yaml", False),
        (["part: Qz7-long\nreplicas: 1\n\nunusedToken: Qz7\n"], "0.yaml", False),
        (["replicas: 1\npin: Qz7\n"], "0.yaml", True),
    ],
)
def test_the_diff_edits_the_file_that_sets_the_value(values, edited, is_needed):
    write_chart()
    names = [f"{number}.yaml" for number in range(len(values))]
    for name, text in zip(names, values, strict=True):
        write(name, text)
    diff = applied_diff("web", two(), values=names)
    assert yaml.safe_load(Path(edited).read_text())["replicas"] == 2
    assert ("Qz7" in diff, diff.startswith(WARNING)) == (is_needed, is_needed)


@pytest.mark.usefixtures("quoting_study")
@pytest.mark.parametrize(
    ("path", "form"), [("x?t=canary-new", "--details"), ("canary-a%2Fb", "-ojson"), ("canary-<&>", "--strict")]
)
def test_an_address_is_masked_in_every_form_of_the_answer(path, form, capsys):
    secret = obj("v1", "Secret", "login", data={"password": encoded("canary-a/b")}, stringData={"a": "canary-<&>"})
    write("app.yaml", deployment(), service(), secret, obj("v1", "Secret", "word", stringData={"a": "rollout"}))
    main(["survive", "app.yaml", "--world=sim", "--out=answer", "--init", f"--url=http://web/{path}", form])
    assert not has_value("".join(capsys.readouterr()) + Path("survive.yaml").read_text())
    assert files_with_values() == ["kill.yaml"]


@pytest.mark.slow
@pytest.mark.usefixtures("quoting_study")
@pytest.mark.parametrize("judge", ["curl -u me:Qz7 web", "t --token Qz7", "curl -H 'Authorization: Bearer Qz7' web"])
def test_first_settings_leave_out_the_options_with_secrets(judge, capsys):
    write_chart()
    sets = ["--set=replicas=1,pin=Qz7", r"--set=part=Qz7\,long", "--set=unused.password=Qz7b"]
    main(["survive", "web", "--world=sim", "--init", *sets, "--url=http://web/?page=2", "--judge", judge])
    text, said = Path("survive.yaml").read_text(), capsys.readouterr().err
    assert "Qz7" not in text + said
    assert "--set 'pin=***'" in text
    assert "lacks --judge" in said
    assert "has the values of --set replicas. " in said
    assert (yaml.safe_load(text)["set"], yaml.safe_load(text)["urls"]) == (["replicas=1"], ["http://web/?page=2"])


@pytest.mark.parametrize(
    ("ending", "words"),
    [
        ("", ["--url=http://web:81/?t=canary-1"]),
        ("", ["--url=http://me:canary-1@web/"]),
        ("", ["--outside=postgres://me:canary-1@db"]),
        ("", ["https://example.test/app.yaml?token=canary-1"]),
        ("stringData:\n  password: *canary-1\n", []),
        ("stringData:\n  a: \u201ccanary-1\u201d\n", ["--skip=none"]),
    ],
)
def test_errors_and_warnings_are_masked(ending, words, capsys):
    write("app.yaml", APP + SECRET + ending)
    assert main(["survive", "app.yaml", "--world=sim", *words]) == 2
    said = capsys.readouterr().err
    assert (has_value(said), "***" in said) == (False, True)


def test_references_and_stand_ins_are_no_secrets():
    text = SECRET + "stringData: {password: stand-in}\n---\ntopologyKey: zone\nexistingSecret: db-login\n"
    text += "Authorization: Bearer ${TOKEN}\nautomountServiceAccountToken: false\nargs: [--password=$(PW)]\n"
    assert OutputFilter().file("a.yaml", text) == text


def test_a_whole_answer_and_the_report_of_its_scenario(capsys):
    write("app.yaml", APP + SECRET + "stringData: {a: canary-1}\n")
    write("survive.yaml", "survive: 1\nservices:\n  web: {request: {path: '/?token=canary-2'}}\n")
    options = "--world=sim", "--faults=delete", "--second-replica=web", "--out=answer", "--details", "--jobs=1"
    main(["survive", "app.yaml", *options])
    assert "delete-web.yaml" in files_with_values()
    git_apply(Path("answer/mend.diff").read_text())
    assert main(["run", "answer/delete-web.yaml", "--out=again"]) == 1
    assert not has_value("".join(capsys.readouterr()))
    secret_search.files_with_values(Path("again"))


SECRET_NAMES = """env.SECRET_KEY_BASE secretKeyBase env.DB_PASSWORD_PROD env.API_KEY_STRIPE password2 tokens.github
secrets.db secrets.db.prod redis.requirepass stripe.key STRIPE_KEY dbPass password.value existingDb.password"""
OTHER_NAMES = """secret.secretName auth.existingSecret existingSecret.key tolerations[0].key topologyKey key tokenizer
secretKeyRef.key configMapKeyRef.key imagePullSecrets[0].name secret.items[0].key nodeAffinityPreset.key auth.database
secretKeys.adminPasswordKey DB_PASSWORD_FILE TOKEN_URL tokenService.logLevel serviceAccountToken.audience"""


@pytest.mark.parametrize("name", [*SECRET_NAMES.split(), *OTHER_NAMES.split()])
def test_a_name_means_the_same_in_an_option_and_in_a_file(name):
    data = "canary-1"
    for key in reversed(name.split(".")):
        data = {key.removesuffix("[0]"): [data] if key.endswith("[0]") else data}
    is_secret = name in SECRET_NAMES.split()
    assert OutputFilter().assignment(f"{name}=canary-1").endswith("***") == is_secret
    assert OutputFilter().file("a.yaml", yaml.safe_dump(data)).startswith(WARNING) == is_secret


@pytest.mark.parametrize(
    ("arguments", "is_secret"),
    [
        ("--requirepass, Qz7", True),
        ("--requirepass, $(PW)", False),
        ("--password, --verbose", False),
        ("--tls-key, /etc/tls/tls.key", False),
        ("--token-refresh, 30s", False),
    ],
)
def test_the_argument_after_an_option(arguments, is_secret):
    assert OutputFilter().file("a.yaml", f"args: [{arguments}]").startswith(WARNING) == is_secret


@pytest.mark.slow
@pytest.mark.parametrize("chart", ["web", "web/charts/db"])
def test_a_default_password_of_a_chart_is_known_without_its_name(chart):
    write_chart()
    write("web/charts/db/Chart.yaml", "apiVersion: v2\nname: db\nversion: 1.0.0\n")
    write(f"{chart}/values.yaml", "replicas: 1\nauth: {password: canary-1, database: orders}\n")
    sources = Sources(["web"])
    sources.read()
    assert sources.output.file("application.yaml", "args: [canary-1]").startswith(WARNING)
    assert sources.output.file("application.yaml", "args: [orders]") == "args: [orders]"


@pytest.mark.slow
@pytest.mark.parametrize("field", ["env", "args", "command"])
def test_a_file_with_a_literal_value_is_listed_under_any_name(field):
    given = [{"name": "PLACE", "value": "Zq8marked"}] if field == "env" else ["Zq8marked"]
    objects = list(yaml.safe_load_all(APP))
    deployment = next(each for each in objects if each["kind"] == "Deployment")
    deployment["spec"]["template"]["spec"]["containers"][0][field] = given
    write("app.yaml", yaml.safe_dump_all(objects))
    assert main(["survive", "app.yaml", "--faults", "kill", "--jobs", "1", "--out", "answer"]) == 0
    holding = {file.name for file in Path("answer").iterdir() if b"Zq8marked" in file.read_bytes()}
    assert set() < holding <= set(json.loads(Path("answer/survive.json").read_text())["filesWithSecrets"])


def test_a_baseline_makes_no_secret_of_the_names_of_files_with_secrets(capsys):
    stored = json.loads((Path(__file__).parents[2] / "releases/survive-bbb46362.json").read_text())["plain"]
    write("survive.json", json.dumps(stored | {"filesWithSecrets": ["application.yaml"]}))
    with filtering(["survive"], quotes_files=True):
        read_baseline("survive.json")
        print("Do not publish application.yaml.")
    assert capsys.readouterr().out == "Do not publish application.yaml.\n"
