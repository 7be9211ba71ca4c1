"""The console serves the manual, and the packages deliver it."""

import posixpath
import re
from pathlib import Path

from sundog.console.manual import Manual
from unit.console.console_server import serve

TOP = Path(__file__).parents[3]


def test_a_console_without_a_cluster_serves_the_manual_and_nothing_else(tmp_path):
    with serve({}, tmp_path) as console:
        client = console.stranger()
        page = client.get("/manual/reference/configuration.html")
        assert 'href="../guide/first-cluster.html"' in page.text and 'id="cluster-and-nodes"' in page.text
        assert "default-src 'self'" in page.headers["Content-Security-Policy"]
        assert client.get("/manual/").text == client.get("/manual/index.html").text
        for name in ("none.html", "index.md", "../setup.py", "..%2fmkdocs.yml"):
            assert client.get(f"/manual/{name}").status == 404


def test_the_ips_package_has_every_page_and_their_links_work(tmp_path):
    manifest = (TOP / "pkg/sundog.p5m").read_text()
    for source, path in re.findall(r"file (\S+) path=usr/lib/sundog/lib/sundog/console/manual_pages/(\S+)", manifest):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).symlink_to(TOP / source)
    manual = Manual(tmp_path)
    assert manual.names == Manual().names
    for name in ("index.html", "overview.html", "builder.html", "examples/index.html"):
        page = manual.read(name).decode()
        assert " style=" not in page, "the content security policy forbids it"
        for link in re.findall(r'(?:href|src)="([^"#:]+)["#]', page):
            target = posixpath.normpath(posixpath.join(posixpath.dirname(name), link))
            assert target in manual.names.values() or target.startswith("../static/"), (name, link)


def test_addresses_that_released_messages_print_lead_to_the_current_pages():
    manual = Manual()
    assert '<meta http-equiv="refresh" content="0; url=quorum.html">' in manual.read("choose-votes.html").decode()
    assert "http-equiv" not in manual.read("quorum.html").decode()


def test_a_numbered_list_keeps_its_first_number(tmp_path):
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/index.md").write_text("# Claims\n\n7. The lease ends first.\n")
    (tmp_path / "mkdocs.yml").write_text("nav: []\n")
    assert '<ol start="7">' in Manual(tmp_path).read("index.html").decode()


def test_the_navigation_opens_only_the_guide_and_the_way_to_the_current_page(tmp_path):
    (tmp_path / "docs").mkdir()
    for name in ("index", "a", "b", "c", "d", "e"):
        (tmp_path / f"docs/{name}.md").write_text(f"# {name}\n")
    (tmp_path / "mkdocs.yml").write_text(
        "nav: [index.md, Guide: [Set up: [a.md], Repair: [b.md]], Reference: [Keys: [c.md], Codes: [d.md]], "
        "Development: [Tests: [e.md]]]"
    )

    def list_open(name):
        return re.findall(r"<details open>\s*<summary>(.*?)<", Manual(tmp_path).read(name).decode())

    assert list_open("index.html") == ["Guide", "Set up", "Repair"]
    assert list_open("d.html") == ["Guide", "Set up", "Repair", "Reference", "Codes"]
