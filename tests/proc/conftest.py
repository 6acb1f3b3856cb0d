"""The order of the lane `proc`, in all folders: long files come first, so that the workers end together."""

import pytest

LONGEST_FIRST = """
kubectl/test_kubectl.py proc/test_twins.py proc/test_installed.py proc/test_report_browser.py bench/test_commands.py
proc/test_real_applications.py proc/test_tutorial.py proc/test_own_client.py proc/test_real_postgres.py
proc/test_runs.py kubectl/test_volumes.py bench/test_smoke.py proc/test_upgrade.py proc/test_store_cli.py
proc/test_python_page.py proc/test_shipped_scenarios.py proc/test_entrances.py proc/testing/test_controllers.py
proc/test_campaign_dask.py kubectl/test_kills.py proc/test_strike.py proc/test_doctor.py proc/test_hostile_clients.py
clients/test_kubernetes.py proc/maelstrom/test_lab_run.py proc/test_ui.py proc/test_etcd.py proc/test_cli.py
proc/test_traffic_scenarios.py proc/test_cap.py proc/test_etcd_cluster.py kubectl/test_images.py
bench/peers/test_etcd.py kubectl/test_streams.py proc/test_nemesis.py proc/test_without_linux.py proc/test_gym.py
""".split()


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if config.getoption("--lane") == "proc":
        places = {f"tests/{file}": place for place, file in enumerate(LONGEST_FIRST)}
        items.sort(key=lambda item: places.get(item.nodeid.partition("::")[0], len(places)))
