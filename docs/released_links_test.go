package docs

import (
	"strings"
	"testing"
)

// Installed programs and alert rules keep naming these places after the manual has changed.
func TestReleasedLinksLeadSomewhere(t *testing.T) {
	t.Parallel()
	for target := range strings.FieldsSeq(releasedLinks) {
		requireTarget(t, "README.md", target)
	}
}

// releasedLinks are the pages and sections of the manual that the messages, alert rules and deployment files of 0.10.0 name.
const releasedLinks = `
connect/go-driver.md
connect/go-driver.md#differences-from-go-sql-drivermysql
connect/go.md
connect/go.md#using-lockstep-from-go
connect/ports.md
connect/proxies.md
connect/proxies.md#haproxy
connect/proxies.md#virtual-ip-address
operate/certificates.md
operate/certificates.md#the-certificate-of-init
operate/failover.md#a-primary-that-answers-but-does-not-serve
operate/healing.md
operate/healing.md#confirmed-commits
operate/healing.md#flashback
operate/healing.md#other-readers-of-the-binary-log
operate/maintenance.md
operate/maintenance.md#a-server-is-down
operate/maintenance.md#restarting-or-rebooting-a-host
operate/maintenance.md#trying-a-change-on-a-copy
operate/rebuild.md
operate/rebuild.md#mysql-the-clone-plugin
operate/rebuild.md#the-hosts-own-accounts
operate/throttling.md
operate/topology.md#adding-and-removing-servers
operate/topology.md#rebuild-a-server
operate/tuning.md
operate/tuning.md#faster-failover-and-fencing
operate/upgrading.md
operate/upgrading.md#upgrade
operate/without-gtids.md
reference/api.md
reference/codes.md
reference/codes.md#blockers
reference/commands.md#choosing-the-daemon
reference/configuration.md
reference/configuration.md#limits
reference/hooks.md
reference/metrics.md
reference/metrics.md#traces
reference/versions.md
reference/versions.md#which-versions-were-tested
runbooks/README.md
runbooks/README.md#access-denied
runbooks/binary-logs.md#the-millionth-binary-log
runbooks/closed-binary-log.md
runbooks/errant.md
runbooks/errant.md#after-a-restart
runbooks/errant.md#correcting-the-gtids-manually
runbooks/majority-lost.md
runbooks/majority-lost.md#a-site-is-lost
runbooks/no-failover.md
runbooks/no-failover.md#all-commits-hang
runbooks/no-failover.md#no_candidate
runbooks/no-failover.md#primary-lost
runbooks/rejoin-refused.md#rejoin-refused
runbooks/relay-log.md#a-relay-log-that-cannot-be-opened
runbooks/relay-log.md#a-replica-without-gtids
runbooks/relay-log.md#applying-a-relay-log
runbooks/replication.md
runbooks/replication.md#correcting-a-replica
runbooks/replication.md#disk-low
runbooks/replication.md#replication-errors
runbooks/reset.md#relay-logs
runbooks/split.md
runbooks/split.md#choosing-between-two-primaries
runbooks/unreadable-status.md
setup/containers.md
setup/containers.md#a-trial-with-compose
setup/containers.md#kubernetes
setup/layouts.md
setup/layouts.md#a-witness-without-data
setup/migrating.md
setup/migrating.md#after-the-hand-over
setup/migrating.md#converting-a-maxscalecnf
setup/monitoring.md
setup/monitoring.md#mail
setup/security.md
setup/security.md#http-access
setup/security.md#secret-files
setup/security.md#the-clusters-identity-and-key
setup/servers.md
setup/standby.md
special/ansible.md
special/filters.md#filtered-rows
special/long-sessions.md#established-connections
special/moving-replicas.md#moving-a-replica
special/myisam.md
special/myisam.md#damaged-tables
special/myisam.md#one-applier-on-mysql
special/point-in-time.md
special/prepare.md
special/restoring.md#after-restoring-a-backup
special/server-list.md#adding-a-third-server-to-a-pair
start/production.md
`
