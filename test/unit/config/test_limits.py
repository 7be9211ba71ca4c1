"""The size limits: the same for a file and for a text, and large enough for 500 full groups four times over."""

import difflib
import random

import pytest

from sundog.config import membership_edits, size_limits, text_diff, yaml_editor
from sundog.config.load import parse, validate_file
from sundog.config.validation_errors import ConfigError
from sundog.resource import parameters
from unit.config.full_groups import full_groups


def padded(text, size):
    return text + "#" * (size - len(text.encode()) - 1) + "\n"


def test_the_limits_hold_500_full_groups_four_times_over():
    source, files = full_groups(500)
    assert len(parse(source, name="x", types=parameters(), files=files).groups) == 500
    assert len(source) < size_limits.MAX_FILE_BYTES / 4
    assert (
        sum(size_limits.transfer_size(*one) for one in size_limits.all_texts(source, files).items())
        < size_limits.MAX_TOTAL_BYTES / 4
    )


def test_text_has_the_same_size_limit_as_a_file():
    source, files = full_groups(1)
    (name,) = files
    too_large = "# " + "é" * (size_limits.MAX_FILE_BYTES // 2) + "\n"
    for text, named in ((source + too_large, files), (source, {name: files[name] + too_large})):
        with pytest.raises(ConfigError, match="is larger than 4 MiB"):
            parse(text, name="x", types=parameters(), files=named)
    assert parse(source, name="x", types=parameters(), files={name: padded(files[name], size_limits.MAX_FILE_BYTES)})


def test_endless_file_is_refused():
    (problem,) = validate_file("/dev/zero", parameters()).problems
    assert problem.text == "/dev/zero is larger than 4 MiB"


def test_total_size_limit_does_not_apply_to_the_active_configuration(tmp_path, monkeypatch):
    monkeypatch.setattr(size_limits, "MAX_TOTAL_BYTES", 4000)
    source, files = full_groups(2)
    texts = size_limits.all_texts(source, {name: padded(text, 1000) for name, text in files.items()})
    (tmp_path / "zones").mkdir()
    for name, text in texts.items():
        (tmp_path / name).write_text(text)
    (problem,) = validate_file(str(tmp_path / "cluster.yaml"), parameters()).problems
    assert problem.text == size_limits.TOTAL_TOO_LARGE
    assert validate_file(str(tmp_path / "cluster.yaml"), parameters(), in_force=True).cluster is not None
    size_limits.require_total_fits(texts, {**texts, "more": "text"})
    with pytest.raises(size_limits.TooLarge):
        size_limits.require_total_fits(texts, files)


def test_parse_count_of_node_removal_is_independent_of_group_count(monkeypatch):
    compose = yaml_editor.compose
    counts = []
    for groups in (1, 30):
        read = []
        monkeypatch.setattr(yaml_editor, "compose", lambda *words, read=read: read.append(1) or compose(*words))
        assert "n3" not in membership_edits.without_node(full_groups(groups)[0], "n3")
        counts.append(len(read))
    assert counts[0] == counts[1] <= 3


def test_the_difference_of_large_texts_has_only_the_changed_lines():
    old = full_groups(2000)[0]
    lines = list(text_diff.unified_diff(old, old.replace(", n3]", "]"), "old", "new"))[2:]
    assert [line for line in lines if line[0] in "+-"] == ["-    nodes: [n1, n2, n3]", "+    nodes: [n1, n2]"] * 2000


@pytest.mark.parametrize("seed", range(20))
def test_a_difference_turns_the_old_text_into_the_new(seed, monkeypatch):
    draw = random.Random(seed)
    old = [str(draw.randrange(60)) for _ in range(draw.randrange(80))]
    new = [line for line in old if draw.random() < 0.9]
    for _ in range(draw.randrange(8)):
        new.insert(draw.randint(0, len(new)), str(draw.randrange(60)))
    assert list(text_diff.unified_diff("\n".join(old), "\n".join(new), "a", "b")) == list(
        difflib.unified_diff(old, new, "a", "b", lineterm="")
    )
    monkeypatch.setattr(text_diff, "_SMALL_TEXTS", 0)
    monkeypatch.setattr(text_diff, "_SMALL_PIECES", 9)
    assert [
        line
        for kind, begin, end, first, last in text_diff.LineMatcher(old, new).get_opcodes()
        for line in (old[begin:end] if kind == "equal" else new[first:last])
    ] == new
