"""MkDocs hook that adapts the repository's pages to the site: top-level files, links, redirects and the search.

Links in the manual are relative to the repository, so that they work in its web view. MkDocs knows only docs/.
"""

import json
import posixpath
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

TOP = Path(__file__).parents[1]
#: The path in the site of each file that is added from outside docs/.
SITE_PATHS = {
    "README.md": "overview.md",
    "CHANGELOG.md": "changelog.md",
    "CONTRIBUTING.md": "contributing.md",
    "SECURITY.md": "security.md",
    "LICENSE": "license.txt",
}
REPOSITORY_PATHS = {site_path: path for path, site_path in SITE_PATHS.items()}
#: Matches code too, so that text in code is never taken for a link.
CODE_OR_LINK = re.compile(r"(?s:```.*?```)|`[^`\n]*`|\[(?P<label>[^\[\]]*)\]\((?P<path>[^)#: ]+)(?P<anchor>#[^)]*)?\)")
#: The paragraph that makes a page a redirect, as in lib/sundog/console/manual.py.
MOVED = re.compile(r'<p>This page has moved to <a href="([^"]+)">')
#: The addresses of the API reference, whose field names would crowd the manual out of the search results.
UNSEARCHED = ("reference/control/", "reference/replies/")


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the top-level files to the site."""
    for path, site_path in SITE_PATHS.items():
        files.append(File.generated(config, site_path, abs_src_path=str(TOP / path)))
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Rewrite the page's links for the site. A link to a source file becomes plain text."""
    site_path = page.file.src_uri
    folder = posixpath.dirname(REPOSITORY_PATHS.get(site_path, f"docs/{site_path}"))

    def rewrite(match: re.Match[str]) -> str:
        if match["path"] is None:
            return match[0]
        path = posixpath.normpath(posixpath.join(folder, match["path"]))
        if not (TOP / path).exists():
            return match[0]  # MkDocs reports the broken link.
        if path not in SITE_PATHS and not path.startswith("docs/"):
            return match["label"]
        target = SITE_PATHS.get(path, path.removeprefix("docs/"))
        relative = posixpath.relpath(target, posixpath.dirname(site_path) or ".")
        return f"[{match['label']}]({relative}{match['anchor'] or ''})"

    return CODE_OR_LINK.sub(rewrite, markdown)


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Unescape the pipes in table cells, which Python-Markdown leaves escaped inside code."""
    return re.sub(r"<td>.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def on_post_page(output: str, page: Page, config: MkDocsConfig) -> str:
    """Send the browser on from a page that has moved."""
    moved = MOVED.search(output)
    if moved is None:
        return output
    return output.replace("</head>", f'<meta http-equiv="refresh" content="0; url={moved[1]}">\n</head>', 1)


def on_post_build(config: MkDocsConfig) -> None:
    """Remove the API reference from the index that the search plugin has written."""
    path = Path(config.site_dir, "search/search_index.json")
    index = json.loads(path.read_text(encoding="utf-8"))
    index["docs"] = [entry for entry in index["docs"] if not entry["location"].startswith(UNSEARCHED)]
    path.write_text(json.dumps(index), encoding="utf-8")
