"""Python packaging of Sundog and of sunlab, its test lab."""

import re
import runpy
import shutil
from pathlib import Path

from setuptools import find_packages, setup
from setuptools.command.build_py import build_py

HERE = Path(__file__).parent
VERSION = runpy.run_path(str(HERE / "lib/sundog/version.py"))["VERSION"]
PYTHON_VERSIONS = runpy.run_path(str(HERE / "pkg/interpreter.py"))["PYTHON_VERSIONS"]
CLUSTERPRO_COMMANDS = sorted(path.stem for path in (HERE / "lib/sundog/clusterpro/commands").glob("clp*.py"))


class Build(build_py):
    """Also copies the data files of the console and the lab, the manual, and the other parts of the IPS package."""

    def run(self) -> None:
        super().run()
        if getattr(self, "editable_mode", False):
            return
        shutil.copytree(
            HERE / "lib/sundog",
            Path(self.build_lib, "sundog"),
            ignore=shutil.ignore_patterns("__pycache__", "*.py"),
            dirs_exist_ok=True,
        )
        lab = Path(self.build_lib, "sunlab")
        shutil.copytree(HERE / "lib/sunlab", lab, ignore=shutil.ignore_patterns("__pycache__"), dirs_exist_ok=True)
        manifests = "".join((HERE / f"pkg/{name}.p5m").read_text(encoding="utf-8") for name in ("sundog", "clusterpro"))
        parts = re.findall(r"^file (?!lib/)(\S+)", manifests, re.MULTILINE)
        for name, path in re.findall(r"^file (\S+) path=usr/lib/sundog/lib/(\S+/manual_pages/\S+)", manifests, re.M):
            Path(self.build_lib, path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(HERE / name, Path(self.build_lib, path))
        # The lab lays the package out as pkg/build does.
        tools = [
            path.relative_to(HERE)
            for pattern in ("pkg/*.*", "docs/reference/*.md", "LICENSE")
            for path in HERE.glob(pattern)
        ]
        for name in (*tools, *parts):
            (lab / "product" / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(HERE / name, lab / "product" / name)


setup(
    name="sundog",
    version=VERSION,
    description="High availability for Solaris 11.4 and illumos, and for single Linux servers",
    long_description=(HERE / "README.md").read_text(encoding="utf-8"),
    long_description_content_type="text/markdown",
    license="MPL-2.0",
    python_requires=f">={PYTHON_VERSIONS[0]}",
    classifiers=[f"Programming Language :: Python :: {version}" for version in PYTHON_VERSIONS],
    package_dir={"": "lib"},
    packages=find_packages("lib"),
    cmdclass={"build_py": Build},
    install_requires=[
        "PyYAML>=6.0.5",
        "click>=8.5.1",
        "pysnmp>=7.1.38",
        "pexpect>=4.9.0",
        "starlette>=1.11.2",
        "uvicorn>=0.59.1",
        "Jinja2>=3.1.6",
        "Markdown>=3.11.5",
        "prometheus_client>=0.27.0",
        "asn1crypto>=1.5.1",
        "dnspython>=2.9.2",
        "pyserial>=3.5",
        "charset-normalizer>=3.5.3",
        "w3lib>=2.5.0",
        "wcwidth>=0.9.7",
        'netifaces-plus>=0.12.5; sys_platform == "linux"',
    ],
    extras_require={
        "terminal": [],
        "zookeeper": ["kazoo>=2.11.0"],
        "serial": [],
        "databases": ["pg8000>=1.31.8", "PyMySQL>=1.2.4"],
        "smb": ["pysmb>=1.2.15", "smbprotocol>=1.18.0", "pyspnego>=0.13.0"],
        "oracle": ["oracledb>=26.2"],
        "odbc": ["pyodbc>=5.5"],
        "test": [
            "pytest",
            "pytest-xdist>=3.8",
            "pytest-timeout",
            "Babel>=2.17",
            "greenlet",
            "hypothesis",
            "jsonschema",
            "aiosmtpd",
            "cryptography",
            "playwright>=1.50",
            "axe-playwright-python==0.1.10",
            # Tests run the version that the package carries. Later ones need compiled code.
            "w3lib==2.5.0",
            # The checkers are pinned: a new release must not fail a tree that has not changed.
            "ruff==0.17.9",
            "mkdocs==1.6.1",
            "mypy==2.5.0",
            "types-PyYAML==6.0.12.20261230",
        ],
    },
    entry_points={
        "console_scripts": [
            "sundog = sundog.cli.main:main",
            "sundogd = sundog.daemon.start:main",
            "sundog-failfast = sundog.failfast.main:main",
            "sundog-console = sundog.console.main:main",
            "sunlab = sunlab.cli:main",
            *(f"{name} = sundog.clusterpro.commands.{name}:main" for name in CLUSTERPRO_COMMANDS),
        ]
    },
)
