package quorum

import "testing"

func TestMajority(t *testing.T) {
	if majority(4) != 3 {
		t.Fail()
	}
}

func TestReset(t *testing.T) {
	n := 5
	if reset(&n); n != 0 {
		t.Fail()
	}
}

func TestAlwaysFails(t *testing.T) { t.Fail() }

func TestSkipped(t *testing.T) { t.Skip() }
