"""A directory that `sundog export` wrote is accepted wherever a configuration file is."""

import pytest

from unit.cli.test_commands import sundog  # noqa: F401 (fixture)


@pytest.mark.parametrize(
    "words",
    [
        "check",
        "simulate --config",
        "rehearse",
        "monitor test page --file",
        "alert test --file",
        "export --from",
        "diff",
        "apply",
    ],
)
def test_a_directory_stands_for_its_cluster_yaml(tmp_path, sundog, words):  # noqa: F811
    (tmp_path / "cluster.yaml").write_text("cluster: [\n")
    assert sundog(*words.split(), str(tmp_path)) == sundog(*words.split(), str(tmp_path / "cluster.yaml"))
