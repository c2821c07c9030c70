# Made into .deb and .rpm by deploy/dist.sh, which sets the variables.
name: lockstep
arch: ${ARCH}
platform: linux
version: ${PACKAGE_VERSION}
version_schema: none
section: database
priority: optional
maintainer: "${MAINTAINER}"
description: |
  Monitors of a MariaDB replication cluster that keep in step
  Monitors that agree, by advisory locks on the database servers themselves,
  which server is the primary, and replace it when it fails.
rpm: {buildhost: reproducible} # not the name of the machine
homepage: https://github.com/lockstep-ha/lockstep
license: Apache-2.0
contents:
  - {src: "${STAGE}/bin/lockstepd", expand: true, dst: /usr/bin/lockstepd, file_info: {mode: 0755}}
  - {src: "${STAGE}/bin/lockstepctl", expand: true, dst: /usr/bin/lockstepctl, file_info: {mode: 0755}}
  - {src: deploy/systemd/lockstepd.service, dst: /lib/systemd/system/lockstepd.service, packager: deb, file_info: {mode: 0644}}
  - {src: deploy/systemd/lockstepd.service, dst: /usr/lib/systemd/system/lockstepd.service, packager: rpm, file_info: {mode: 0644}}
  - {src: deploy/systemd/lockstep-switchover@.service, dst: /lib/systemd/system/lockstep-switchover@.service, packager: deb, file_info: {mode: 0644}}
  - {src: deploy/systemd/lockstep-switchover@.service, dst: /usr/lib/systemd/system/lockstep-switchover@.service, packager: rpm, file_info: {mode: 0644}}
  - {dst: /etc/lockstep, type: dir, file_info: {mode: 0750, group: lockstep}}
  - {src: "${STAGE}/doc/", expand: true, dst: /usr/share/doc/lockstep/, type: tree}
  - {src: LICENSE, dst: /usr/share/doc/lockstep/LICENSE, file_info: {mode: 0644}}
  - {src: deploy/prometheus/lockstep.rules.yml, dst: /usr/share/doc/lockstep/prometheus/lockstep.rules.yml, file_info: {mode: 0644}}
  - {src: deploy/grafana/lockstep.json, dst: /usr/share/doc/lockstep/grafana/lockstep.json, file_info: {mode: 0644}}
  - {src: "${STAGE}/man/*.1.gz", expand: true, dst: /usr/share/man/man1/}
  - {src: "${STAGE}/man/*.8.gz", expand: true, dst: /usr/share/man/man8/}
  - {src: "${STAGE}/completions/lockstepctl.bash", expand: true, dst: /usr/share/bash-completion/completions/lockstepctl, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/lockstepd.bash", expand: true, dst: /usr/share/bash-completion/completions/lockstepd, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/lockstepctl.zsh", expand: true, dst: /usr/share/zsh/vendor-completions/_lockstepctl, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/lockstepd.zsh", expand: true, dst: /usr/share/zsh/vendor-completions/_lockstepd, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/lockstepctl.fish", expand: true, dst: /usr/share/fish/vendor_completions.d/lockstepctl.fish, file_info: {mode: 0644}}
  - {src: "${STAGE}/completions/lockstepd.fish", expand: true, dst: /usr/share/fish/vendor_completions.d/lockstepd.fish, file_info: {mode: 0644}}
  - {src: deploy/hooks/virtual-address.sh, dst: /usr/share/lockstep/hooks/virtual-address.sh, file_info: {mode: 0755}}
  - {src: deploy/systemd/virtual-address.conf, dst: /usr/share/lockstep/hooks/virtual-address.conf, file_info: {mode: 0644}}
  - {src: deploy/hooks/dns.sh, dst: /usr/share/lockstep/hooks/dns.sh, file_info: {mode: 0755}}
  - {src: deploy/hooks/mail.sh, dst: /usr/share/lockstep/hooks/mail.sh, file_info: {mode: 0755}}
  - {src: deploy/heal/restart-over-ssh.sh, dst: /usr/share/lockstep/heal/restart-over-ssh.sh, file_info: {mode: 0755}}
  - {src: deploy/rebuild/mariadb-backup.sh, dst: /usr/share/lockstep/rebuild/mariadb-backup.sh, file_info: {mode: 0755}}
  - {src: deploy/rebuild/mariadb-dump.sh, dst: /usr/share/lockstep/rebuild/mariadb-dump.sh, file_info: {mode: 0755}}
scripts:
  preinstall: deploy/package/preinstall.sh
  postinstall: deploy/package/postinstall.sh
  preremove: deploy/package/preremove.sh
  postremove: deploy/package/postremove.sh
