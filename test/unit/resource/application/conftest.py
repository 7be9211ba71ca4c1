"""Fixtures that give each test its own servers, run directory and log directory."""

import shutil
from functools import lru_cache

import pytest

from sundog.resource.parts.application import server as server_module
from unit.resource.application.servers import Server, create_mariadb, create_postgresql, public_directory


@pytest.fixture(scope="session")
def templates():
    """Yield a function that returns an initialised data directory, to be copied."""
    top = public_directory()

    @lru_cache(None)
    def template(type_name):
        {"postgresql": create_postgresql, "mysql": create_mariadb}[type_name](top / type_name)
        return top / type_name

    yield template
    shutil.rmtree(top)


@pytest.fixture
def top(monkeypatch):
    directory = public_directory()
    monkeypatch.setattr(server_module, "RUN_DIRECTORY", str(directory))
    monkeypatch.setattr(server_module, "LOG_DIRECTORY", str(directory))
    yield directory
    shutil.rmtree(directory)


@pytest.fixture
def create(top, templates):
    """Yield a function that creates the files of a server. Its processes are ended after the test."""
    servers = []

    def create_server(type_name):
        servers.append(Server.create(type_name, top / str(len(servers)), templates))
        return servers[-1]

    yield create_server
    for server in servers:
        # Unlike SIGKILL, a stop frees the server's shared memory.
        server.keys["stop_timeout"] = "2s"
        server.stop()
