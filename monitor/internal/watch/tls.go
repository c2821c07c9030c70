package watch

import "github.com/lockstep-ha/lockstep/internal/util/dialer"

// warnOfFallbacks logs once that a server is reached without TLS, and again only if that has ended in between.
func (w *Watcher) warnOfFallbacks() {
	now := dialer.Fallbacks()
	for _, s := range w.Servers {
		if s.TLSFallback && now[s.Address] != "" && w.fallbacks[s.Address] == "" {
			w.log.Warn().Str("event", "tls_fallback").Str("server", s.Name).Msg(now[s.Address])
		}
	}
	w.fallbacks = now
}
