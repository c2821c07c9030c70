# The manual as a site: make site.
site_name: Lockstep
site_description: Automatic failover for MariaDB and MySQL
site_dir: bin/site
use_directory_urls: false
hooks: [deploy/site/hooks.py]
extra_css: [site.css]

theme:
  name: material
  font: false # no requests to other hosts
  features: [navigation.tabs, navigation.sections, search.highlight]

markdown_extensions:
  - tables
  - sane_lists # a numbered list keeps counting after a code block
  - pymdownx.superfences
  - pymdownx.highlight: {pygments_lang_class: true} # for site.css
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

# The pages in docs/contributing and docs/design are built, so that links to them work, but CONTRIBUTING.md lists them.
nav:
  - Home:
      - README.md
      - faq.md
  - Guide:
      - start/quickstart.md
      - start/how-it-works.md
      - start/production.md
      - setup/servers.md
      - connect/ports.md
      - setup/monitoring.md
      - setup/security.md
      - operate/failover.md
      - operate/maintenance.md
      - operate/topology.md
      - operate/backups.md
      - operate/upgrading.md
      - runbooks/README.md
      - runbooks/no-failover.md
      - runbooks/replication.md
      - reference/guarantees.md
  - Special cases:
      - Your hosts:
          - special/replicating-servers.md
          - special/ansible.md
          - special/other-systems.md
          - setup/containers.md
          - setup/layouts.md
          - setup/standby.md
          - special/host-names.md
          - special/blocked-paths.md
          - setup/migrating.md
      - Your servers and data:
          - special/myisam.md
          - special/applier-account.md
          - special/filters.md
          - special/scheduled-events.md
          - special/external-replication.md
          - operate/without-gtids.md
          - special/prepare.md
          - special/own-settings.md
          - special/less-durability.md
      - Your applications:
          - special/load-balancer.md
          - connect/proxies.md
          - connect/go.md
          - connect/go-driver.md
          - special/long-sessions.md
          - special/read-port.md
          - special/client-addresses.md
          - operate/throttling.md
      - Your security rules:
          - operate/certificates.md
          - special/own-accounts.md
          - special/http-access.md
          - special/query-logs.md
          - special/untrusted-accounts.md
      - Occasional work:
          - operate/tuning.md
          - special/successor.md
          - special/stop-hook.md
          - special/moving-replicas.md
          - special/renaming.md
          - special/server-list.md
          - special/backup-locks.md
          - special/restoring.md
          - special/point-in-time.md
          - special/removing.md
      - Rare repairs:
          - runbooks/majority-lost.md
          - runbooks/split.md
          - runbooks/rejoin-refused.md
          - operate/healing.md
          - runbooks/errant.md
          - operate/rebuild.md
          - runbooks/passwords.md
          - runbooks/manual-changes.md
          - runbooks/relay-log.md
          - runbooks/closed-binary-log.md
          - runbooks/binary-logs.md
          - runbooks/reset.md
          - runbooks/unreadable-status.md
  - Reference:
      - reference/configuration.md
      - reference/commands.md
      - reference/codes.md
      - reference/api.md
      - reference/hooks.md
      - reference/metrics.md
      - reference/versions.md
      - reference/performance.md
      - reference/known-issues.md
      - CHANGELOG.md
