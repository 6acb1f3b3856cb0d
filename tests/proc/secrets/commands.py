"""Every command, used on secret values. A line has the exit status, and then the words.

A line that ends with `-> ***` must show a mask, which proves that a value was on its way out."""

import shlex
from typing import NamedTuple


class Line(NamedTuple):
    status: int
    words: list[str]
    shows_mask: bool

    def with_options(self, *options):
        return self._replace(words=[*self.words, *options])


class Lines(list):
    """Lines that are played one after the other."""


def _lines(text):
    found = Lines()
    for line in text.strip().splitlines():
        command, arrow, _ = line.partition(" -> ***")
        status, *words = shlex.split(command)
        found.append(Line(int(status), words, bool(arrow)))
    return found


RUNS = _lines("""
0 scenario check whole.yaml real.yaml -> ***
0 scenario schema --out schema.json
0 scenario convert whole.yaml --to-format capstan --out converted.yaml
1 run whole.yaml --world sim --out whole --details -> ***
1 check whole -o json -> ***
0 why teller-0 --run whole -o json -> ***
0 logs --journal --run whole --component teller-0 -> ***
0 export whole --out tables
0 logs --journal --run whole --bodies --kind settings -> ***
1 run small.yaml --out small -o json -> ***
1 run small.yaml --jobs 1 --out sweep --vary cluster.add.teller.args.password=Zq7mark-first,Zq7mark-second -> ***
1 sweep secret.sweep.yaml --jobs 1 --out named -> ***
1 hunt hunted.yaml --seeds 1 --jobs 1 --shrink-for 0 -> ***
1 cap -f app.yaml --cuts worker --jobs 1 --out cut
""")

UP = _lines("0 up --masters 1 --workers 2 --add teller=hosts.py:tell,at=masters,password=Zq7mark-option")
DOWN = _lines("0 down --wipe")
_BOTH_WORLDS = """
0 apply -f app.yaml
0 create secret generic typed --from-literal=login=Zq7mark-literal
0 strike 'patch: {object: secret/typed, patch: {stringData: {other: Zq7mark-struck}}}'
0 create secret generic shown --from-literal=login=Zq7mark-shown --dry-run=client -o yaml
0 rollout status deployment/web
0 strike 'wait: 4s'
0 get secret db -o yaml
0 describe deployment web -> ***
0 why teller-0 -o json -> ***
0 logs --component teller-0 -> ***
0 logs --component teller-0 --journal -> ***
1 label deployment web 'password=Zq7mark-not a label' -> ***
"""
_NAMES_ONLY = """\
0 scale deployment web --replicas 2
0 placement deployment/web
0 policy table
0 status -o json
0 ls
0 why
0 why teller-0 -> ***
0 faults
0 doctor
"""
SIMULATED = _lines(f"""{_BOTH_WORLDS}\
0 time step decision --component teller-0 -> ***
0 delete secret typed
0 why teller-0 -o json -> ***
0 time step 1s
0 kill teller-0
0 time log
0 time save saved.yaml
0 time back 1500ms
0 time compare -> ***
0 time compare -o json -> ***
0 time choose hold: messages
0 time step 100ms
0 time choices -o json
0 time choose heal: messages
""")
SIMULATED_FAULTS = _lines(f"""
0 apply -f app.yaml
0 time run max
0 time stop
0 time until deployment web available >= 1
0 pause teller-0
0 resume teller-0
0 restart teller-0
0 poweroff worker-1
0 poweron worker-1
0 partition 'worker-1 | rest'
0 isolate worker-0
0 delay 10ms
0 loss 1%
0 heal --all
0 node add
0 time step 10s
{_NAMES_ONLY}\
0 time step decision --component teller-0 -o json -> ***
0 time back
0 time redo
0 time show
0 time log -o json
""")
REAL = _lines(f"""{_BOTH_WORLDS}{_NAMES_ONLY}\
0 exec deployment/web -- env
0 run-on worker-0 -- echo password=Zq7mark-own-output
0 top pods
0 trace worker-0 svc/web
0 container run -d --name box -e DB_PASSWORD=Zq7mark-container nginx
0 container run --dry-run -e DB_PASSWORD=Zq7mark-container nginx
0 container exec box env
0 container logs box
0 logs box
0 container ps
0 container port box
0 container stats box
0 container rm -f box
0 image build . -t built --build-arg DB_PASSWORD=Zq7mark-build
0 image inspect built
0 image tag built other
0 image ls -o json -> ***
0 image rm other
0 image prune
1 image load app.yaml
2 image pull 'me:password=Zq7mark-pull@' -> ***
0 store backup backup.db
0 store verify backup.db
0 store status
0 store hash
2 store conflicts
0 secrets keys
0 secrets rotate
0 secrets import .capstan/dev/pki/encryption.yaml
2 secrets forget key-9
2 secrets discard key-9
0 certs check-expiration
0 store alarm
0 store quota
0 store lease list
0 store member add store-1 --learner
0 store member promote store-1
0 store member list
0 store move-leader store-0
0 store member replace store-1 store-2
0 store member remove store-2
0 why teller-0 -o json -> ***
1 run shared.yaml --cluster dev --out shared -> ***
0 why teller-0 --run shared -o json -> ***
0 store compact
1 store recover
0 store restore backup.db
0 certs renew
""")
LONG_RUNS = _lines("""
0 scenario show whole.yaml
0 scenario convert plain.yaml --to-format chaostoolkit --partly --out converted.json
0 run plain.yaml --world sim --out plain
0 replay plain
0 logs --journal --run plain --bodies --kind 'pod.*' -> ***
0 report plain --bodies --out bodies.html
1 run small.yaml --out small -> ***
1 check small -> ***
0 why teller-0 --run small -> ***
0 why teller-0 --run small -o mermaid
0 why --run small
0 export small decisions -> ***
0 export small messages --bodies -> ***
0 logs --journal --run small --bodies -> ***
0 report plain small
1 run small.yaml --seeds 2 --jobs 2 --keep-failures kept -> ***
2 run small.yaml --vary cluster.add.teller.password=Zq7mark-first,Zq7mark-second
1 run whole.yaml --world proc --out real -> ***
1 run small.yaml --shrink --out shrunk -> ***
1 hunt hunted.yaml --seeds 2 --jobs 2 --shrink-for 5s --out hunt -o json -> ***
2 check-operator --steps app.yaml --max-trials 1 --within 5s -- sh -c 'echo $1; exit 1' --password Zq7mark-operator
1 survive app.yaml --world sim --faults kill --jobs 1 --out survived --details
1 survive app.yaml --world sim --faults kill,delete --second-replica web --jobs 1 --out mended
""")

SITE = _lines("""
0 ui --static site --lesson plain.yaml --lesson lesson.yaml
2 ui --static refused --lesson small.yaml
""")
LABS = _lines("""
0 lab list
0 lab start 1 once --student ada
1 lab check once --seeds 1 --jobs 1 --junit once.xml
1 lab grade once --key course.key --jobs 1 --csv marks.csv
0 lab verify 1 --seeds 1 --no-mutants
0 lab gradescope 1 --key course.key
0 lab pack 1 --out .
0 lab new mine --scenario lesson.yaml
2 lab run -w echo --time-limit 1 --password Zq7mark-ssh --bin sh -- -c 'echo $1 >&2' --password Zq7mark-node
""")
LAB_CLUSTER = _lines("""
0 lab start 8 scheduler --student ada
0 lab up scheduler --world sim --add teller=hosts.py:tell,at=masters,password=Zq7mark-option
0 down --wipe
""")
GYM = _lines("""
0 gym start --seed 7 --calm 0 --world sim
0 apply -f app.yaml --cluster gym
0 gym list
0 gym causes
1 gym check --within 5s
0 gym hint
1 gym repair network worker-1
1 gym answer process-dead scheduler-0
1 gym result -o json
0 gym give-up
0 down --wipe --cluster gym
""")
FEDERATION = _lines("""
0 federation up --members east --workers 1 --no-dns --label east:password=Zq7mark-label
0 apply -f app.yaml
0 federation join west --workers 1
0 federation status -o json
0 federation leave west --wipe
0 federation down --wipe
""")
# `compile` and `install` would change this installation, and `bench` takes minutes. So these three only get a value
# that they refuse.
WITHOUT_FILES = _lines("""
0 help -a
0 version
0 completion bash
0 scenario list
0 tour --world sim
0 cap --engines raft --world sim --seconds 1 --out stores
0 failures scheduler --jobs 1 --out failures
0 zoo --list
2 bench password=Zq7mark-bench -> ***
2 compile password=Zq7mark-compile -> ***
2 install password=Zq7mark-install
""")
