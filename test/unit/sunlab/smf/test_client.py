"""client.c prints svc.startd's reply byte for byte, and passes all but simple requests to client.py."""

import json
import socket
import subprocess
from pathlib import Path

import pytest

import sunlab
from sunlab.smf.request import Reply

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("door")
    subprocess.run(
        [
            "gcc",
            "-Wall",
            "-Werror",
            f'-DDOOR="{folder}/door"',
            f'-DIN_PYTHON="{folder}/python-"',
            "-o",
            folder / "svcadm",
            Path(sunlab.__file__).parent / "smf/client.c",
        ],
        check=True,
    )
    (folder / "python-svcadm").write_text('#!/bin/sh\necho in Python: "$@"\n')
    (folder / "python-svcadm").chmod(0o755)
    return folder


@pytest.fixture
def door(folder):
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(folder / "door"))
        listener.listen()
        listener.settimeout(30)
        yield listener
    (folder / "door").unlink()


def test_request_is_sent_and_reply_is_printed_unchanged(folder, door):
    text = 'a "b" \\ \\u0041 \t\x01 é 犬 🐕 \udcff'
    reply = Reply()
    reply.out(text)
    reply.err("wrong")
    with subprocess.Popen(
        [folder / "svcadm", "enable", "-t", "a b*"],
        cwd="/",
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as command:
        with door.accept()[0] as caller, caller.makefile() as lines:
            asked = json.loads(lines.readline())
            caller.sendall("\n".join([*reply.lines, json.dumps({"exit": 3}), ""]).encode())
        assert command.communicate() == (text.encode(errors="surrogateescape") + b"\n", b"wrong\n")
    assert command.returncode == 3
    assert asked == {
        "command": "svcadm",
        "args": ["enable", "-t", "a b*"],
        "folder": "/",
        "terminal": False,
        "input": "",
    }


@pytest.mark.parametrize("words", [["enable", "-ts", "a"], ["-z", "web", "enable", "a"], ["é"], ['"'], ["\\"]])
def test_complex_requests_are_passed_to_python(folder, door, words):
    done = subprocess.run([folder / "svcadm", *words], capture_output=True, timeout=30, check=True)
    assert done.stdout.decode().split()[:3] == ["in", "Python:", *words[0].split()]
