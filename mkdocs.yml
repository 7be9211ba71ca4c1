# The manual as a searchable site: `mkdocs build --strict` writes it to build/site.
site_name: Sundog
site_description: High availability for Solaris 11.4 and illumos
site_dir: build/site

theme:
  name: readthedocs
  custom_dir: pkg/mkdocs_theme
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

# A redirect, for an address that messages of the last release print.
not_in_nav: |
  /choose-votes.md

# Each part has sections, and each section has pages. Only the first part is open.
nav:
  - index.md
  - Guide:
      - Set up:
          - Overview: overview.md
          - guide/concepts.md
          - guide/install.md
          - guide/first-cluster.md
          - guide/protect-a-zone.md
          - guide/protect-a-database.md
          - guide/first-failover.md
          - guide/monitoring.md
      - Operate:
          - guide/status-and-logs.md
          - guide/zones.md
          - guide/groups.md
          - guide/configuration-changes.md
          - guide/console.md
          - guide/scripting.md
      - Maintain:
          - guide/maintenance.md
          - guide/patching.md
          - guide/shutdown.md
          - guide/nodes.md
          - guide/backup.md
      - Repair:
          - guide/questions.md
          - guide/emergency.md
          - guide/troubleshooting.md
  - Other set-ups:
      - Other clusters:
          - quorum.md
          - replication.md
          - disaster-recovery.md
          - larger-cluster.md
          - virtual-machines.md
          - single.md
          - install-linux.md
          - mixed-fleet.md
      - Examples:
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
      - Migration:
          - from-clusterpro.md
          - from-veritas-and-solaris-cluster.md
          - leave.md
      - 日本語:
          - guide/concepts.ja.md
          - guide/install.ja.md
          - guide/first-cluster.ja.md
          - guide/protect-a-zone.ja.md
          - guide/first-failover.ja.md
          - quorum.ja.md
          - replication.ja.md
          - from-clusterpro.ja.md
  - Reference:
      - Configuration:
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
          - builder.md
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
      - Operation:
          - reference/commands.md
          - reference/clusterpro-commands.md
          - reference/health.md
          - reference/events.md
          - reference/causes.md
          - reference/journal.md
          - reference/replicas.md
          - reference/status.md
          - reference/zones.md
          - reference/maintenance.md
          - reference/patching.md
          - reference/nodes.md
          - reference/troubleshooting.md
          - reference/changes.md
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
      - Tests of a cluster:
          - failover-tests.md
          - reference/failover-tests.md
          - drills.md
          - reference/drills.md
          - self-test.md
          - reference/self-test.md
      - Releases:
          - upgrade.md
          - upgrade-older.md
          - known-problems.md
          - tested.md
          - changelog.md
          - security.md
      - API:
          - reference/control.md
          - reference/replies.md
  - Development:
      - Read first:
          - developer/index.md
          - contributing.md
          - developer/architecture.md
          - developer/compatibility.md
      - Design and code:
          - developer/subsystems.md
          - developer/formats.md
          - developer/host-interfaces.md
          - developer/translation.md
          - developer/timing.md
          - developer/replication.md
          - developer/design-notes.md
          - developer/add-a-type.md
          - developer/libraries.md
          - developer/releasing.md
      - Tests:
          - developer/testing.md
          - developer/lab.md
          - developer/lab-nodes.md
          - developer/simulation.md
          - developer/formal-models.md
          - developer/virtual-time.md
          - developer/measurements.md
