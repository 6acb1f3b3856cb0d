"""`doctor` names each fault by its cause, with the command that undoes it."""

from capstan.doctor.running import check_faults
from cluster.world.choices import ISOLATE, TIME, Choice, Moment


def test_a_machine_without_any_process_is_powered_off_and_a_single_host_is_killed(tmp_path):
    states = {"kubelet-0": "dead", "proxy-0": "dead", "kubelet-1": "dead", "proxy-1": "running"}
    hosts = {name: {"state": state, "machine": f"worker-{name[-1]}"} for name, state in states.items()}
    off, killed = check_faults(tmp_path / ".capstan/dev", {"hosts": hosts, "rules": [], "off": ["worker-0"]})
    assert (off.problem, killed.problem) == ("powered off: worker-0", "killed: kubelet-1")
    assert off.remedy.endswith("poweron worker-0`")
    assert killed.remedy.endswith("restart kubelet-1`")


def test_the_only_host_of_a_machine_that_has_power_is_killed(tmp_path):
    hosts = {f"store-{n}": {"state": "dead", "machine": f"master-{n}"} for n in (0, 1)}
    off, killed = check_faults(tmp_path / ".capstan/dev", {"hosts": hosts, "rules": [], "off": ["master-1"]})
    assert (off.problem, killed.problem) == ("powered off: master-1", "killed: store-0")


def test_a_choice_in_force_is_named(tmp_path):
    choices = [{"choice": Choice(ISOLATE, Moment(TIME), hosts=("store-2",))}]
    (found,) = check_faults(tmp_path / ".capstan/dev", {"hosts": {}, "rules": [], "off": [], "choices": choices})
    assert found.problem == "in force: the choice `isolate: store-2`"
