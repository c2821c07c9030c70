package attach

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestWhyClear(t *testing.T) {
	works, off, failed := OfferOf("s1", true, nil), OfferOf("s2", false, map[string]string{"have_ssl": "DISABLED"}),
		OfferOf("s3", false, map[string]string{"have_ssl": "YES"})
	for _, tc := range []struct {
		flavor topology.Flavor
		offers []Offer
		want   string
	}{
		{topology.MariaDB, []Offer{works, off}, ""},
		{topology.MariaDB, []Offer{off, off}, "no server offers TLS"},
		{topology.MariaDB, []Offer{works, off, failed}, "no TLS connection could be made to s3"},
		{topology.MySQL, []Offer{works, works}, ""},
		{topology.MySQL, []Offer{works, off, failed}, "no TLS connection could be made to s2 and s3"},
	} {
		require.Equal(t, tc.want, WhyClear(tc.flavor, tc.offers), "%+v", tc)
	}
}

func TestTLSOfAChannel(t *testing.T) {
	const unchanged, off = topology.VerifyUnchanged, topology.VerifyOff
	skipped, kept := Verification{Skipped: true}, Verification{Skipped: true, Kept: []string{"s1"}}
	inClear, encrypted := []topology.Replication{{IO: "Yes"}}, []topology.Replication{{IO: "Yes", TLS: true}}
	for name, tc := range map[string]struct {
		tls       TLS
		links     []topology.Replication
		encrypted bool
		verify    topology.Verification
	}{
		"former primary in a clear cluster":       {TLS{}, nil, false, unchanged},
		"former primary in an unverified cluster": {TLS{Usual: true, Verification: skipped}, nil, true, off},
		"former primary in a verified cluster":    {TLS{Usual: true}, nil, true, unchanged},
		"former primary that used to verify":      {TLS{Usual: true, Verification: kept}, nil, true, unchanged},
		"former primary with replication_tls beside a verifying replica": {
			TLS{Required: true, Usual: true, Verification: Verification{Skipped: true, Kept: []string{"s2"}}}, nil, true, unchanged,
		},
		"repointed clear channel":           {TLS{Usual: true, Verification: skipped}, inClear, false, unchanged},
		"repointed encrypted channel":       {TLS{Usual: true, Verification: skipped}, encrypted, true, unchanged},
		"first encrypted channel":           {TLS{Offered: true}, nil, true, off},
		"new channel in a verified cluster": {TLS{Offered: true, Usual: true}, nil, true, unchanged},
		"new channel with replication_tls":  {TLS{Offered: true, Required: true}, nil, true, unchanged},
		"new channel with a CA": {
			TLS{Required: true, Usual: true, Verification: skipped, Options: topology.ReplicationTLS{CA: "ca.pem"}}, nil, true, unchanged,
		},
	} {
		got, options := tc.tls.On(&topology.Server{Name: "s1", Replication: tc.links}, "")
		require.Equal(t, tc.encrypted, got, name)
		require.Equal(t, tc.verify, options.Verify, name)
	}
}

func TestVerificationOutlastsTheChannels(t *testing.T) {
	replica := func(name string, verify topology.Verification) topology.Server {
		link := topology.Replication{IO: "Yes", SourceServerID: 1, TLS: true, TLSOptions: topology.ReplicationTLS{Verify: verify}}
		return topology.Server{Name: name, Evidence: topology.Answered, Replication: []topology.Replication{link}}
	}
	servers := []topology.Server{{Name: "s1", ServerID: 1}, replica("s2", topology.VerifyOn), replica("s3", topology.VerifyOff)}
	seen := ObserveVerification(servers, Verification{})
	require.Equal(t, Verification{Skipped: true, Kept: []string{"s2"}}, seen)
	require.Equal(t, seen, ObserveVerification(servers[:1], seen))

	servers[1].Replication, servers[2] = nil, replica("s3", topology.VerifyOn)
	require.Equal(t, Verification{Kept: []string{"s2", "s3"}}, ObserveVerification(servers, seen))
}
