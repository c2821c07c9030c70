package prepare

import (
	"context"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

// tlsTrial is a handshake of a new replica with a server that can become its source. Their TLS libraries may have less in common
// with each other than with this program's.
type tlsTrial struct{ replica, source *Facts }

// tlsTrials are due if the plan introduces TLS without a key that asks for it.
func (c creation) tlsTrials() (list []tlsTrial) {
	for _, s := range c.replicas {
		free := len(s.Replication) == 0 && s.Variables["server_id"] != "0"
		if t := c.tlsOf(s); !free || !t.Offered || t.Required || t.Usual {
			continue
		}
		for i := range c.facts {
			if source := &c.facts[i]; source != s && source.offer().TLS == topology.Yes {
				list = append(list, tlsTrial{s, source})
			}
		}
	}
	return list
}

// TryTLS makes the handshakes that a plan relies on. If one fails, the plan is outdated, and the next one does without TLS.
func (c *Cluster) TryTLS(ctx context.Context, plan Plan) (outdated bool) {
	for _, t := range plan.tlsTrials {
		if !slices.Contains(c.failedTLS, t.source.Name) && c.failsTLS(ctx, t) {
			c.failedTLS, outdated = append(c.failedTLS, t.source.Name), true
		}
	}
	return outdated
}

// failsTLS needs no account, because the handshake comes before the login. Other failures say nothing about TLS.
func (c *Cluster) failsTLS(ctx context.Context, t tlsTrial) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var answer receiver
	_ = c.with(ctx, t.replica, func(s *session) (err error) {
		answer, err = loginTrial{source: t.source, tls: attach.TLS{Offered: true}}.connect(ctx, s, trialUser(), "none")
		return err
	})
	return answer.code == sqlcode.SSLConnectionError
}
