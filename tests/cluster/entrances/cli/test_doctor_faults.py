"""`doctor` names each fault by its cause, with the command that undoes it."""

from cluster._library.doctor.running import check_faults


def test_a_machine_without_any_process_is_powered_off_and_a_single_host_is_killed(tmp_path):
    states = {"kubelet-0": "dead", "proxy-0": "dead", "kubelet-1": "dead", "proxy-1": "running"}
    hosts = {name: {"state": state, "machine": f"worker-{name[-1]}"} for name, state in states.items()}
    off, killed = check_faults(tmp_path / ".capstan/dev", {"hosts": hosts, "rules": []})
    assert (off.problem, killed.problem) == ("powered off: worker-0", "killed: kubelet-1")
    assert off.remedy.endswith("poweron worker-0`")
    assert killed.remedy.endswith("restart kubelet-1`")
