# The hooks run from the project's .venv, so they use the same versions as test/run.
# Create it with `bin/bootstrap unit`, then run `pre-commit install`.
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: ruff check
        language: system
        entry: .venv/bin/python -m ruff check lib test
        files: ^(lib/|test/|pyproject\.toml$)
        pass_filenames: false
      - id: ruff-format
        name: ruff format
        language: system
        entry: .venv/bin/python -m ruff format
        types: [python]
      - id: mypy
        name: mypy
        language: system
        entry: .venv/bin/python -m mypy
        files: ^(lib/.*\.py|pyproject\.toml)$
        pass_filenames: false
      - id: generated-files
        name: pkg/generate --check
        language: system
        entry: .venv/bin/python pkg/generate --check
        # Deleting a file also changes the package manifest, and `files` never matches a deleted file.
        always_run: true
        pass_filenames: false
