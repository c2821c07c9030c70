package recovery

import (
	"encoding/json"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect"
)

// alone returns the server that this server's copy of the row names, and the version of that copy.
func (s *Server) alone() (name string, version uint64) {
	var a statetable.Alone
	r := s.Rows[statetable.AloneName]
	_ = json.Unmarshal([]byte(r.Value), &a) // a damaged copy is overwritten
	return a.Server, r.Version
}

// partner returns the other complete server of a pair; nil in any other layout.
func (p *planner) partner() *Server {
	if i := acks.Partner(p.sight.probes(), p.sight.index(p.Server)); i >= 0 {
		return &p.sight[i]
	}
	return nil
}

// waitsForPartner reports whether the server is the writable primary of a pair, and its commits wait for a silent replica.
func (p *planner) waitsForPartner() bool {
	partner := p.partner()
	return partner != nil && !partner.Up() && p.target.Writable() && len(p.dropped(p.sight, p.target)) == 0 && p.target.SemiSync.Waits()
}

// checkAlone refuses to give up the commits that another server has confirmed alone. Those of a server that answers have been compared.
func (p *planner) checkAlone() {
	var copies evidence.Alone
	for i := range p.sight {
		name, version := p.sight[i].alone()
		copies = append(copies, evidence.AloneCopy{On: p.sight[i].Name, Names: name, Version: version})
	}
	for _, name := range copies.Rivals(p.Server) {
		if s := p.sight.server(name); s != nil && s.Up() {
			continue
		}
		p.doubt("bring "+name+" back if you want to keep them",
			"%s has confirmed commits alone, and they are lost if %s goes on", name, p.Server)
		p.Losses = append(p.Losses, "the commits that "+name+" has confirmed alone")
	}
}

// recordAlone returns the writes that the row still needs, with the new primary's own copy last: only that one permits anything.
// A server that was alone stays named, because only a monitor finds out when the replicas have caught up.
func (p *Plan) recordAlone(v Sight, acknowledgers []string) (w work) {
	kept := p.kept(v)
	var want statetable.Alone
	if was, _ := kept[0].alone(); p.semiSync.PrimaryOn && !p.cluster.Policy.LeaveSemiSync && (!p.waits(acknowledgers) || was == p.Server) {
		want.Server = p.Server
	}
	version := p.list.Version
	for _, s := range kept {
		name, read := s.alone()
		if name != want.Server {
			read++
		}
		version = max(version, read)
	}
	for _, group := range [][]*Server{kept[1:], kept[:1]} {
		for _, s := range group {
			if _, read := s.alone(); read != version {
				w.send(s, dialect.Of(s.Server).Unlogged(p.cluster.State.SwapAlone(want, read, version, writer)))
			}
		}
		if len(w.calls) > 0 {
			return work{calls: w.calls, again: true}
		}
	}
	return w
}
