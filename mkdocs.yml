# The manual as a searchable site: `mkdocs build --strict` writes it to build/site.
site_name: Sundog
site_description: High availability for Solaris 11.4 and illumos
site_dir: build/site

theme:
  name: readthedocs
  highlightjs: false  # It would be loaded from another site, and most code blocks are terminal sessions.

extra_css:
  - site.css

plugins:
  - search

hooks:
  - pkg/mkdocs_hook.py

markdown_extensions:
  - sane_lists  # A numbered list keeps its first number.
  - toc:
      permalink: true

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# Redirects, for the addresses that messages of released versions print.
not_in_nav: |
  /choose-votes.md
  /configuration.md
  /reference/ocf.md
  /witness.md

nav:
  - index.md
  - Start:
      - Overview: overview.md
      - concepts.md
      - install.md
      - first-cluster.md
      - protect-a-zone.md
      - quorum.md
      - replication.md
  - Operate:
      - status-and-logs.md
      - groups.md
      - maintenance.md
      - configuration-changes.md
      - nodes.md
      - monitoring.md
      - scripting.md
      - console.md
      - builder.md
      - failover-tests.md
      - drills.md
      - self-test.md
      - emergency.md
      - disaster-recovery.md
      - troubleshooting.md
      - upgrade.md
      - upgrade-older.md
      - leave.md
      - known-problems.md
      - tested.md
  - Examples and migration:
      - examples/index.md
      - examples/five-zones.md
      - examples/postgresql.md
      - examples/file-server.md
      - examples/zone-file-server.md
      - examples/iscsi-target.md
      - examples/linked-web-tier.md
      - examples/replicated-zone.md
      - examples/replicated-database.md
      - examples/two-sites.md
      - examples/ansible.md
      - larger-cluster.md
      - virtual-machines.md
      - single.md
      - install-linux.md
      - mixed-fleet.md
      - from-clusterpro.md
      - from-veritas-and-solaris-cluster.md
  - 日本語:
      - concepts.ja.md
      - install.ja.md
      - first-cluster.ja.md
      - quorum.ja.md
      - replication.ja.md
      - from-clusterpro.ja.md
  - Configuration reference:
      - reference/configuration.md
      - reference/scripts.md
      - reference/placement.md
      - reference/sites.md
      - reference/monitors.md
      - reference/service-monitors.md
      - reference/host-monitors.md
      - reference/unavailable.md
      - reference/recovery.md
      - reference/reachability.md
      - reference/quorum.md
      - reference/witness.md
      - reference/ping-targets.md
      - reference/fencing.md
      - reference/fence-libvirt.md
      - reference/fence-proxmox.md
      - reference/fence-vsphere.md
      - reference/alerts.md
      - reference/cluster-links.md
      - reference/pacemaker.md
      - reference/secrets.md
  - Resource types:
      - reference/resources.md
      - reference/applications.md
      - reference/resources/apache.md
      - reference/resources/dataset.md
      - reference/resources/exec.md
      - reference/resources/filesystem.md
      - reference/resources/floating-ip.md
      - reference/resources/hostname.md
      - reference/resources/iscsi-target.md
      - reference/resources/mysql.md
      - reference/resources/nas.md
      - reference/resources/nfs-share.md
      - reference/resources/nginx.md
      - reference/resources/ocf.md
      - reference/resources/oracle.md
      - reference/resources/postgresql.md
      - reference/resources/service.md
      - reference/resources/smb-share.md
      - reference/resources/vnic.md
      - reference/resources/zfs-replica.md
      - reference/resources/zone.md
      - reference/resources/zpool.md
  - Operation reference:
      - reference/commands.md
      - reference/clusterpro-commands.md
      - reference/health.md
      - reference/events.md
      - reference/causes.md
      - reference/journal.md
      - reference/replicas.md
      - reference/status.md
      - reference/maintenance.md
      - reference/changes.md
      - reference/failover-tests.md
      - reference/drills.md
      - reference/self-test.md
      - reference/backup.md
      - reference/rights.md
      - reference/untrusted-input.md
      - reference/console.md
      - reference/languages.md
      - reference/console-pages.md
      - reference/daemons.md
      - reference/files.md
      - reference/package.md
      - safety.md
      - glossary.md
  - For developers:
      - developer/architecture.md
      - developer/subsystems.md
      - developer/compatibility.md
      - developer/formats.md
      - developer/host-interfaces.md
      - developer/translation.md
      - developer/timing.md
      - developer/replication.md
      - developer/design-notes.md
      - developer/add-a-type.md
      - developer/libraries.md
      - developer/releasing.md
      - developer/testing.md
      - developer/lab.md
      - developer/lab-nodes.md
      - developer/simulation.md
      - developer/formal-models.md
      - developer/virtual-time.md
      - developer/measurements.md
  - API reference:
      - reference/control.md
      - reference/replies.md
  - Project:
      - changelog.md
      - contributing.md
      - security.md
