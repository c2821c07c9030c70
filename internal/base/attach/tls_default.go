package attach

import (
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// Without replication_tls, a channel that Lockstep sets up is encrypted if it can then follow every server.
//
// Such a channel verifies no certificate, because a verification that passes today can fail with the next primary: MariaDB 11.4
// and newer verify by default, and accept a self-signed certificate only from their own kind. Without verification, a MariaDB
// replica uses TLS with each source that offers it, and clear text with the others. A MySQL replica insists on TLS.

// Offer is the result of a test of one server's TLS.
type Offer struct {
	Server string
	// TLS is Yes after a login over TLS, and No if the server says that it has no TLS. Otherwise the test has failed or was not made.
	TLS topology.Tri
}

// OfferOf judges a server by whether a login over TLS has worked, and by its variables.
func OfferOf(server string, encrypted bool, variables map[string]string) Offer {
	switch {
	case encrypted:
		return Offer{server, topology.Yes}
	case TLSNotOffered(variables):
		return Offer{server, topology.No}
	}
	return Offer{server, topology.Unknown}
}

// Suits reports whether an encrypted channel can have the server as its source, as far as the test shows.
func (o Offer) Suits(flavor topology.Flavor, verify topology.Verification) bool {
	fallsBack := flavor == topology.MariaDB && verify != topology.VerifyOn
	return o.TLS == topology.Yes || o.TLS == topology.No && fallsBack
}

// WhyClear says why a channel that is being set up stays in clear text, or "" if it is to be encrypted.
// The offers are those of all servers with data: even one that is never promoted can be a source during a failover.
func WhyClear(flavor topology.Flavor, offers []Offer) string {
	var unsuited []string
	offered := false
	for _, o := range offers {
		if !o.Suits(flavor, topology.VerifyOff) {
			unsuited = append(unsuited, o.Server)
		}
		offered = offered || o.TLS == topology.Yes
	}
	switch {
	case len(unsuited) > 0:
		return "no TLS connection could be made to " + human.List(unsuited, "and")
	case !offered:
		return "no server offers TLS"
	}
	return ""
}
