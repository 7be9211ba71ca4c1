"""Runs a module as `python -m` does, but never one of the current folder: python -I launch.py -m MODULE [ARGUMENT…].

`python -m` looks there first, and -P, which forbids it, is not known before Python 3.11.
"""
import sys
from os.path import abspath, dirname
from runpy import run_module

if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "-m":
        sys.exit("usage: python [-S] -m MODULE [ARGUMENT…]")
    sys.path.insert(0, dirname(dirname(abspath(__file__))))
    module = sys.argv[2]
    del sys.argv[1:3]
    run_module(module, run_name="__main__", alter_sys=True)
